# Three replicas, a mount on every node, and an application that uses the mount. README.md has the commands.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: pactfs
resources:
  - addresses.yaml
  - replicas.yaml
  - zookeeper.yaml
  - mount.yaml
  - worker.yaml
images:
  - name: pactfs
    newName: pactfs # the image's name in your registry, such as registry.example.com/pactfs
    newTag: local
