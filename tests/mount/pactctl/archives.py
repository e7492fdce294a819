"""Trees for archives.sh. Names are bytes throughout.

archives.py grow DIRECTORY SEED [short]  makes a tree with arbitrary names; short: what the formats v7 and ustar can hold
archives.py describe DIRECTORY DETAILS   prints a line for each name; DETAILS has n for nanoseconds, x for attributes
archives.py pack DIRECTORY FILE FORMAT [COMPRESSION]
archives.py unpack FILE DIRECTORY
"""
import hashlib
import os
import random
import stat
import sys
import tarfile

# Braces are left out, because a mount takes them for tokens.
PIECES = [b"e\xcc\x81", b"\xc3\xa9", b"\xe9", b"\xe1\x84\x92\xe1\x85\xa1", b"%25", b"%41", b"=", b"\n", b" ", b"\\"]
PIECES = PIECES * 12 + [bytes([byte]) for byte in range(1, 256) if byte not in b"/{}"]


def draw_name(rng, most):
    pieces = PIECES if rng.random() < 0.7 else [b"a", b"b", b"\n"]
    length = rng.choice([rng.randint(3, 12), rng.randint(3, most), min(most, rng.randint(96, 101))])
    return b"".join(rng.choices(pieces, k=length))[:length]


def write_file(rng, path):
    with open(path, "wb") as file:
        if rng.random() < 0.7:
            file.write(rng.randbytes(rng.choice([0, 512, rng.randrange(3000)])))
            return
        for offset in range(8192, rng.choice([2, 40]) * 16384, 16384):
            file.seek(offset)
            file.write(rng.randbytes(100))
        file.truncate(rng.choice([file.tell(), 1 << 20]))


def grow(top, seed, short=None):
    rng = random.Random(int(seed))
    most = 20 if short else 255
    directories, files, symlinks = [top], [], []
    os.mkdir(top)
    for _ in range(40):
        parent = rng.choice([path for path in directories if len(path) - len(top) < 3 * most])
        path, kind = os.path.join(parent, draw_name(rng, most)), rng.choice("ddffflh")
        if os.path.lexists(path):
            continue
        if kind == "d":
            os.mkdir(path)
            directories.append(path)
        elif kind == "l":
            os.symlink(draw_name(rng, 3 * most), path)
            symlinks.append(path)
        elif kind == "h" and files:
            os.link(rng.choice(files), path)
        else:
            write_file(rng, path)
            files.append(path)
    for path in symlinks + files + directories:
        os.lchown(path, rng.randrange(1 << 18 if short else 1 << 31), rng.randrange(70000))
        if path in symlinks:
            continue
        os.chmod(path, rng.randrange(0o2000))
        for _ in range(rng.randrange(3)):
            os.setxattr(path, b"user." + draw_name(rng, 60), rng.randbytes(rng.randrange(40)))
        seconds = rng.randrange(1 << 33) if short else rng.randrange(-(1 << 30), 10**10 - 10**9)
        # Python keeps a time as a float, and bsdtar misreads a fraction before 1970.
        os.utime(path, ns=(0, seconds * 10**9 + (rng.randrange(8) * 125 * 10**6 if seconds > 0 else 0)))


def is_portable(name):
    """No record gives bsdtar and GNU tar the same name for an attribute with an equals sign or an escape."""
    return b"=" not in name and b"%" not in name


def attributes_of(path, details):
    names = [os.fsencode(name) for name in os.listxattr(path, follow_symlinks=False)]
    names = [name for name in names if name.startswith(b"user.") and not name.startswith(b"user.pact.")]
    return sorted((name, os.getxattr(path, name)) for name in names if b"p" not in details or is_portable(name))


def describe(top, details):
    first_names = {}
    paths = [os.path.join(at, name) for at, some, others in os.walk(top) for name in some + others]
    for path in sorted(paths):
        of, name = os.lstat(path), path[len(top):]
        line = [name, of.st_uid, of.st_gid, first_names.setdefault(of.st_ino, name)]
        if stat.S_ISLNK(of.st_mode):  # Python does not set the time of a symlink.
            line.append(os.readlink(path))
        else:
            line += [oct(of.st_mode), of.st_mtime_ns // (1 if b"n" in details else 10**9)]
        if stat.S_ISREG(of.st_mode):
            with open(path, "rb") as file:
                line.append(hashlib.sha256(file.read()).hexdigest())
        print(line, attributes_of(path, details) if b"x" in details else "")


def pack(top, file, form, compression=b""):
    form = getattr(tarfile, form.decode().upper() + "_FORMAT")
    with tarfile.open(file, "w:" + compression.decode(), format=form, pax_headers={"comment": "global"}) as archive:
        archive.add(os.fsdecode(top), ".")


def unpack(file, top):
    with tarfile.open(file) as archive:
        archive.extraction_filter = lambda member, path: member  # Later versions would change modes and owners.
        archive.extractall(os.fsdecode(top), numeric_owner=True)


{"grow": grow, "describe": describe, "pack": pack, "unpack": unpack}[sys.argv[1]](*map(os.fsencode, sys.argv[2:]))
