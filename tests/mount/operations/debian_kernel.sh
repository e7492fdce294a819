#!/bin/bash
# debian_kernel.sh [PATTERN] runs the matching tests on Debian 12's own kernel, 6.1. The pattern `.` selects all but the
# long runs. QEMU boots that kernel on the machine's files, which the guest cannot change. The guest has its own /tmp
# and /run, and no network but loopback. Without KVM the guest is many times slower, so only a few tests run by default.
# Label: soak
here=$(cd "$(dirname "$0")" && pwd)

# In the guest, this script is init. The kernel passes each NAME=VALUE of its command line in the environment.
be_init() {
    export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
    export PATIENCE=300 # Under emulation Java alone takes more than the usual minute to start.
    mount -t proc proc /proc
    mount -t sysfs sysfs /sys
    mount -t tmpfs run /run
    mkdir /run/host # the project may be in /tmp
    mount --bind / /run/host
    mount -t tmpfs -o mode=1777 tmp /tmp
    mkdir -p /dev/pts /dev/shm /lib/modules
    mount --bind "/run/host$KERNEL/lib/modules" /lib/modules
    mount -t devpts devpts /dev/pts
    mount -t tmpfs -o mode=1777 shm /dev/shm
    ln -s /proc/self/fd /dev/fd
    ln -s fd/0 /dev/stdin && ln -s fd/1 /dev/stdout && ln -s fd/2 /dev/stderr
    ip link set lo up
    local place
    for place in "${here%/tests/mount/*}" "$PACT_BIN"; do mkdir -p "$place" && mount --bind "/run/host$place" "$place"; done
    echo "boots $(uname -r)"
    ulimit -Hn 524288 # systemd gives each service this limit and a process group.
    setsid -w ctest --test-dir "$PACT_BIN" -j2 -R "$CHOSEN" -E debian_kernel -LE soak --output-on-failure --no-tests=error \
        </dev/null 2>&1 | cat
    echo "ended ${PIPESTATUS[0]}"
    echo o >/proc/sysrq-trigger # power off
    sleep 60
}
(($$ != 1)) || be_init

# shellcheck source=tests/mount/support/lib.sh
. "$here/../support/lib.sh"
pattern=${1:-'^mount[.](unborn|tmpfile|fanotify|special)$'}
[[ $(uname -m) == x86_64 ]] || skip "the kernel is run on x86-64 only"
command -v qemu-system-x86_64 busybox >/dev/null || skip "the packages qemu-system-x86 and busybox-static are not installed"

# The kernel's package is unpacked, not installed.
package=$(apt-cache depends linux-image-amd64 2>/dev/null | sed -n 's/.*Depends: \(linux-image-6[^ ]*\).*/\1/p' | head -n 1)
unpack() { cd "$WORK" && apt-get download -qq "$package" && dpkg -x linux-image-*.deb kernel; }
(unpack) >"$WORK/console" 2>&1 || skip "Debian's kernel cannot be fetched: $(tail -n 1 "$WORK/console")"
version=${package#linux-image-}
depmod -b "$WORK/kernel" "$version"

# The initramfs has the modules that give access to the machine's files, and those for an overlay in memory.
mkdir -p "$WORK"/first/{bin,modules,proc,dev,below,above,all}
cp "$(command -v busybox)" "$WORK/first/bin/"
for module in virtio_pci 9p 9pnet_virtio overlay fuse; do modprobe -d "$WORK/kernel" -S "$version" --show-depends $module; done |
    awk '$1 == "insmod" && !seen[$2]++ { print $2 }' >"$WORK/modules"
count=100
while read -r module; do cp "$module" "$WORK/first/modules/$((count++)).ko"; done <"$WORK/modules"
cat >"$WORK/first/init" <<'END'
#!/bin/busybox sh
for module in /modules/*; do busybox insmod $module; done
busybox mount -t devtmpfs dev /dev
busybox mount -t 9p -o trans=virtio,version=9p2000.L,msize=262144,cache=loose,ro machine /below
busybox mount -t tmpfs above /above
busybox mkdir /above/files /above/work
busybox mount -t overlay -o lowerdir=/below,upperdir=/above/files,workdir=/above/work all /all
busybox mkdir -p /all/proc /all/sys /all/dev /all/run /all/tmp
busybox mount --move /dev /all/dev
exec busybox switch_root /all "$SCRIPT"
END
chmod +x "$WORK/first/init"
(cd "$WORK/first" && find . | busybox cpio -o -H newc) 2>/dev/null | gzip -1 >"$WORK/initrd"

# Emulated AVX is slow, and QEMU reuses the code it has translated only where programs are mapped at the same addresses.
qemu=(qemu-system-x86_64 -cpu Nehalem -smp 2 -m 4G -nodefaults -display none -no-reboot -kernel "$WORK/kernel/boot/vmlinuz-$version")

# Some virtual machines have a /dev/kvm on which an ordinary kernel hangs (PVM). With a working KVM, this trial ends at
# once, because the kernel finds no root.
accelerator=kvm
{ timeout -s KILL 10 "${qemu[@]}" -accel kvm -append panic=-1; } </dev/null &>/dev/null || accelerator=tcg,thread=multi
echo "# QEMU runs with $accelerator"

: >"$WORK/console"
setpriv --pdeathsig KILL "${qemu[@]}" -accel $accelerator -serial "file:$WORK/console" -initrd "$WORK/initrd" \
    -fsdev local,id=files,path=/,security_model=none,readonly=on,multidevs=remap \
    -device virtio-9p-pci,fsdev=files,mount_tag=machine -device virtio-rng-pci \
    -append "console=ttyS0 quiet panic=-1 mitigations=off norandmaps SCRIPT=$here/debian_kernel.sh PACT_BIN=$PACT_BIN \
KERNEL=$WORK/kernel CI=true PACT_SEED=$PACT_SEED CHOSEN=$pattern" </dev/null >"$WORK/qemu.log" 2>&1 &
machine=$!
tail -f --pid=$machine "$WORK/console" | tr -d '\r' | sed -un '/^boots/,$s/^/    /p'
wait $machine
grep -q '^boots' "$WORK/console" || { sed 's/^/# /' "$WORK/console" "$WORK/qemu.log" && skip "QEMU does not start here"; }
check "the tests pass on Linux $version" grep -q '^ended 0' "$WORK/console"
finish
