---
# docs/ansible.md describes these variables.
pactfs_zoo_cfg: /etc/zookeeper/conf/zoo.cfg
pactfs_zookeeper_unit: zookeeper
pactfs_switch_accept: []
pactfs_switch_force: false
