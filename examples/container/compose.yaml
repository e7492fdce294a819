# Three replicas, and their tree at /mnt/pact for this host and its other containers. With the image that the Containerfile
# beside this makes:
#
#   docker-compose -f examples/container/compose.yaml up -d
#
# podman-compose takes it as well, with netavark and aardvark-dns for the containers' names; version 1.0 passes over `pid` and
# needs --podman-run-args=--pid=host. Keys and data are in one volume, which `down` leaves and `down -v` removes.
x-replica: &replica
  image: pactfs
  entrypoint: pactd --listen 0.0.0.0 --key keys/replica.key --ensemble 1=pact1:7281:7181,2=pact2:7281:7181,3=pact3:7281:7181
  environment: { PACTFS_KEY: keys/replica.key } # for pactctl
  volumes: ["data:/var/lib/pactfs"]
  depends_on: { keys: { condition: service_completed_successfully } }
  restart: always

services:
  keys:
    image: pactfs
    command: sh -c '[ -e keys ] || pactctl keygen keys'
    volumes: ["data:/var/lib/pactfs"]
  pact1: { <<: *replica, command: --id 1 --data 1 }
  pact2: { <<: *replica, command: --id 2 --data 2 }
  pact3: { <<: *replica, command: --id 3 --data 3 }
  mount:
    image: pactfs
    command: sh -c 'mkdir -p /mnt/pact; exec pactfs -f -o key=keys/mount.key pact1:7181,pact2:7181,pact3:7181 /mnt/pact'
    volumes: ["data:/var/lib/pactfs", "run:/run/pactfs", "/mnt:/mnt:rshared"]
    user: root
    pid: host
    devices: [/dev/fuse]
    cap_add: [SYS_ADMIN, SYS_PTRACE]
    security_opt: ["apparmor=unconfined"]
    depends_on: [pact1, pact2, pact3]
    restart: always

volumes: { data: {}, run: {} }
