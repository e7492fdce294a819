"""The rules of WRITING in pactfs-semantics(7), for several processes on several hosts. The model is pure.

A World is one state that the rules allow. Each method follows one call. Where the rules leave a choice, the method
asks may() or one_of(), and successors() runs it once for every combination of answers. The test keeps the worlds that
agree with what it saw, and fails if none is left.

There is no clock, so the mounts need a commit interval that never passes. Each mount is up to date when a call begins.
A process is a pair of its host and a number, and stands for its children too."""
import copy
from dataclasses import dataclass, field
from mmap import PAGESIZE
from os import O_ACCMODE, O_APPEND, O_RDONLY, O_SYNC, O_TRUNC, O_WRONLY

EMPTY = (0, None)  # An edit is (offset, data) for a write, and (size, None) for a truncation.
ERROR = 'an error'
NEW_MODE = 0o644


def edited(content, edits):
    for at, data in edits:
        content = content.ljust(at, b'\0')
        content = content[:at] if data is None else content[:at] + data + content[at + len(data):]
    return content


@dataclass
class File:
    content: bytes = b''
    mode: int = NEW_MODE
    creator: tuple = None  # It is set until the first commit. Until then, only the creator's host has the name.
    commits: int = 0  # in the present step
    copied_on: frozenset = frozenset()  # the hosts that have copied its pages
    undefined: bool = False  # The file was removed while it had a writer, and each host has its own content.


@dataclass
class Buffer:
    """The uncommitted changes of one file on one host (rule 1)."""
    file: int
    writers: frozenset
    edits: tuple = ()
    mode: int = None
    precedes: frozenset = frozenset()  # the new files that were created after these writes
    is_cut: bool = False  # It was emptied by ftruncate(2), which an unlock or a removal may commit.
    paged: bool = False  # A writer has copied the file through the kernel's pages, which all processes of the host share.
    by_open: bool = False  # An open has emptied or created the file.
    is_written: bool = False  # A write or an ftruncate(2) has followed the last open that emptied the file.
    removes: bytes = None  # It is a bare truncation of this content.

    def empties(self):
        return self.edits[:1] == (EMPTY,)

    def has_data(self):
        return self.removes is None and any(data is not None for _, data in self.edits)

    def host(self):
        return min(self.writers)[0]


@dataclass
class Descriptor:
    process: tuple
    file: int
    flags: int
    versions: tuple  # the contents on its host from the last read on, up to the present or to a replacement
    replaced: bool = False
    used: bool = False  # Before its first read or fstat, a descriptor has no version to keep, and may take the newest.
    named: bool = False  # Its process has made a name, which may be a lock, since the last read.
    at_end: bool = False  # Its last read reached the end, so fstat may show the newest version, as pollers need.
    told: bool = False  # fstat has done so.
    shown: bool = False  # stat has shown the newest version to its process, or to a child.
    paged: bool = False  # It has copied a page.
    locked: bool = False  # Some process on its host has made a name or taken a lock since the last read.
    began: int = None  # where the last read began
    position: int = None  # where the last read ended
    read_start: bool = False
    ends: int = 0  # how many reads in a row have returned end-of-file
    silent: bool = False  # It has emptied the file, and has not written since.
    overtaken: bool = False  # Another process has filled the file meanwhile.
    has_written: bool = False  # ftruncate(2) counts too.

    def writable(self):
        return self.flags & O_ACCMODE != O_RDONLY

    def readable(self):
        return self.flags & O_ACCMODE != O_WRONLY

    def continues(self, offset):
        """A shell seeks back into the block that it has read."""
        return self.position is not None and (self.began < offset <= self.position or offset == self.position)


@dataclass
class World:
    forgets: bool = False  # whether the mounts have so little memory that they may drop an old version
    names: dict = field(default_factory=dict)
    files: list = field(default_factory=list)
    buffers: list = field(default_factory=list)
    descriptors: dict = field(default_factory=dict)  # by process and slot
    holder: tuple = None  # of the lock file

    # --- choices ---

    def successors(self, method, *arguments):
        """Yields each world that the call can lead to, with the call's result."""
        scripts = [[]]
        while scripts:
            world = World(self.forgets, dict(self.names), [copy.copy(file) for file in self.files],
                          [copy.copy(buffer) for buffer in self.buffers],
                          {key: copy.copy(descriptor) for key, descriptor in self.descriptors.items()}, self.holder)
            world.script, world.answers, world.untried = scripts.pop(), [], scripts
            for file in world.files:
                file.commits = 0
            result = method(world, *arguments)
            world.note_versions()
            yield world, result

    def one_of(self, *options):
        if len(self.answers) < len(self.script):
            self.answers.append(self.script[len(self.answers)])
        else:
            self.untried.extend(self.answers + [other] for other in range(1, len(options)))
            self.answers.append(0)
        return options[self.answers[-1]]

    def may(self):
        return self.one_of(False, True)

    # --- queries ---

    def committed(self):
        """Returns what a host without writers sees (rule 2)."""
        return {name: (self.files[file].content, oct(self.files[file].mode), list(self.names.values()).count(file))
                for name, file in self.names.items() if not self.files[file].creator}

    def on_host(self, process, file):
        return [buffer for buffer in self.buffers if buffer.file == file and buffer.host() == process[0]]

    def own(self, process, file):
        return next((buffer for buffer in self.on_host(process, file) if process in buffer.writers), None)

    def foreign(self, process, file):
        return [buffer for buffer in self.on_host(process, file) if buffer.writers != {process}]

    def opened(self, file, process=None):
        return [each for each in self.descriptors.values() if each.file == file and process in (None, each.process)]

    def newest(self, process, file):
        return edited(self.files[file].content, [edit for buffer in self.on_host(process, file) for edit in buffer.edits])

    def is_rewritten(self, process, file):
        return any(buffer.empties() for buffer in self.on_host(process, file))

    def is_buffered(self, buffer):
        return any(each is buffer for each in self.buffers)

    # --- commits ---

    def drop(self, buffer):
        self.buffers = [each for each in self.buffers if each is not buffer]

    def commit(self, buffer):
        """Rule 2: the edits are applied to the committed content as one change."""
        if not self.is_buffered(buffer):
            return
        self.drop(buffer)
        file = self.files[buffer.file]
        self.change(buffer.file, buffer.edits, buffer.writers)
        file.mode = buffer.mode or file.mode
        if creator := file.creator:
            file.creator = None
            self.announce(creator, lambda earlier: buffer.file in earlier.precedes)

    def change(self, number, edits, writers):
        file = self.files[number]
        before, host = file.content, min(writers)[0]
        file.content = edited(file.content, edits)
        file.commits += 1
        for buffer in self.buffers:
            if buffer.file == number and buffer.host() != host and buffer.removes is not None and edits:
                self.yield_truncation(buffer, before, edits)
        for descriptor in self.opened(number):
            is_remote = descriptor.process[0] != host
            descriptor.overtaken |= descriptor.silent and EMPTY in edits and is_remote
            if descriptor.process in writers and descriptor.replaced and self.may():
                self.move_on(descriptor)
            elif self.is_rewritten(descriptor.process, number):
                descriptor.versions += (file.content,) * (descriptor.replaced and EMPTY not in edits)
            elif EMPTY in edits and is_remote:
                self.replace(descriptor, before)

    def yield_truncation(self, buffer, before, edits):
        """Rule 11: later appends and writes in place act on the empty file, and any other later commit stays as it is."""
        now, spared = self.files[buffer.file].content, edited(b'', buffer.edits)
        start = min(at for at, _ in edits)
        if buffer.removes and all(data for _, data in edits) and start != len(before):
            buffer.edits += (start, now[start:max(at + len(data) for at, data in edits)]),
            return
        if buffer.removes and EMPTY not in edits and now != before and now.startswith(before):
            buffer.edits += (len(spared), now[len(before):]),
            return
        self.end_version(buffer)
        buffer.edits, buffer.removes, buffer.by_open = (), None, False
        for descriptor in self.opened(buffer.file):
            descriptor.overtaken |= descriptor.process in buffer.writers

    def commit_some(self, buffers):
        for buffer in buffers:
            if self.is_buffered(buffer) and self.may():
                self.commit(buffer)

    def commit_own(self, process, file):
        if buffer := self.own(process, file):
            self.commit(buffer)

    def announce(self, process, is_due=lambda buffer: True):
        """Rule 3, and rule 5 for everything that rule 3 does not name."""
        for descriptor in self.descriptors.values():
            descriptor.named |= descriptor.process == process
            descriptor.locked |= descriptor.process[0] == process[0]
        for buffer in [each for each in self.buffers if each.host() == process[0]]:
            is_covered = process in buffer.writers or not buffer.by_open
            is_visible = self.files[buffer.file].creator or (self.opened(buffer.file, process) and buffer.paged)
            if is_covered and buffer.has_data() and is_due(buffer):
                self.commit(buffer)
            elif is_visible or (is_covered and (buffer.removes is None or buffer.is_cut)):
                self.commit_some([buffer])

    # --- writers ---

    def buffer_for(self, process, file, empties):
        """Rule 1. Others' changes in place, which a kill of the rewriter must not undo, may be committed first (rule 8)."""
        self.commit_some([each for each in self.on_host(process, file)
                          if empties and not each.empties() and process not in each.writers])
        if not self.on_host(process, file):
            self.buffers.append(Buffer(file, frozenset({process})))
        buffer, = self.on_host(process, file)
        buffer.writers |= {process}
        return buffer

    def edit(self, process, file, edit, by_open=False):
        buffer = self.buffer_for(process, file, edit == EMPTY)
        buffer.by_open |= by_open
        buffer.is_written = not by_open
        if edit == EMPTY:
            self.end_version(buffer)
            buffer.edits, buffer.precedes = (), frozenset()
        buffer.edits += (edit,)
        buffer.removes = self.files[file].content if edit == EMPTY else None
        for descriptor in self.opened(file, process):
            self.move_on(descriptor)
        return buffer

    def begin_write(self, descriptor):
        """Rule 11: the first write may replace what another process has put into the file since the truncation."""
        if descriptor.overtaken and self.may():
            self.edit(descriptor.process, descriptor.file, EMPTY, by_open=True)
        descriptor.silent = descriptor.overtaken = False
        descriptor.has_written = True

    def create(self, process, name):
        """The name is an announcement, at the latest when another host sees it."""
        file = self.names[name] = len(self.files)
        self.announce(process, lambda buffer: False)
        for buffer in self.buffers:
            if process in buffer.writers and buffer.has_data():
                buffer.precedes |= {file}
        self.files.append(File(creator=process))
        self.buffers.append(Buffer(file, frozenset({process}), by_open=True))

    def open(self, process, slot, name, flags):
        if name not in self.names:
            self.create(process, name)
        elif flags & O_TRUNC:
            self.edit(process, self.names[name], EMPTY, by_open=True)
        else:
            self.meet_writers(process, self.names[name], flags & O_ACCMODE == O_RDONLY)
        file = self.names[name]
        self.descriptors[process, slot] = Descriptor(process, file, flags, (), silent=bool(flags & O_TRUNC))

    def meet_writers(self, process, file, only_reads):
        """An open for reading waits for the commit of what unrelated processes on its host have written.

        A process that has writes of its own reads those, and need not wait."""
        for other in self.foreign(process, file):
            if self.files[file].creator or process in other.writers or (only_reads and other.removes is not None and not other.is_cut):
                continue
            if only_reads and other.has_data() and not other.paged and not self.own(process, file):
                self.commit(other)
            else:
                self.commit_some([other])

    def write(self, process, slot, data, offset):
        descriptor = self.descriptors[process, slot]
        self.begin_write(descriptor)
        if descriptor.flags & O_APPEND:
            offset = len(self.newest(process, descriptor.file))
        buffer = self.edit(process, descriptor.file, (offset, data))
        if descriptor.flags & (O_APPEND | O_SYNC):
            self.commit(buffer)
        return len(data)

    def ftruncate(self, process, slot, size):
        descriptor = self.descriptors[process, slot]
        self.begin_write(descriptor)
        self.edit(process, descriptor.file, (size, None)).is_cut = True

    def truncate(self, process, name, size):
        """truncate(2) commits the buffered writes, and then the new size."""
        for buffer in self.on_host(process, self.names[name]):
            self.commit(buffer)
        self.commit(self.edit(process, self.names[name], (size, None)))

    def fchmod(self, process, slot, mode):
        """Rule 4: only a mode that gives no new access may go before the writes."""
        number = self.descriptors[process, slot].file
        file = self.files[number]
        for buffer in self.on_host(process, number):
            how = self.one_of('with', 'after', *['before'] * (not mode & ~file.mode or not buffer.edits))
            buffer.mode = mode if how == 'with' else None
            if how == 'with':
                return
            if how == 'after':
                self.commit(buffer)
        file.mode = mode
        file.commits += 1

    def fsync(self, process, slot):
        file = self.descriptors[process, slot].file
        for buffer in self.on_host(process, file):
            if process in buffer.writers or self.descriptors[process, slot].writable():
                self.commit(buffer)
        self.commit_some(self.on_host(process, file))

    def close(self, process, slot):
        descriptor = self.descriptors[process, slot]
        file = self.files[descriptor.file]
        if descriptor.writable():
            others = [each for each in self.opened(descriptor.file, process) if each is not descriptor and each.writable()]
            if not others or self.may():
                self.commit_own(process, descriptor.file)
            if file.creator:
                self.commit_some(self.on_host(process, descriptor.file))
        for other in self.opened(descriptor.file) if descriptor.writable() and not descriptor.silent else ():
            other.overtaken |= other.silent and other.process != process
        del self.descriptors[process, slot]

    def exit(self, process):
        if self.holder == process:
            self.unlock(process)
        for owner, slot in list(self.descriptors):
            if owner == process:
                self.close(process, slot)

    def kill(self, process):
        """Rule 8: a kill is an exit, but a file that the process has only emptied or created keeps its old state.

        If the truncation has replaced writes of the process, it may be committed in their place."""
        for buffer in [each for each in self.buffers if process in each.writers]:
            if buffer.is_written or (any(each.has_written for each in self.opened(buffer.file, process)) and self.may()):
                continue
            if buffer.empties():
                self.end_version(buffer)
            self.drop(buffer)
            if self.files[buffer.file].creator:
                self.remove(next(name for name, file in self.names.items() if file == buffer.file))
        self.exit(process)

    # --- announcements ---

    def lock(self, process):
        self.holder = process
        self.take_lock(process)

    def take_lock(self, process):
        for descriptor in self.descriptors.values():
            descriptor.locked |= descriptor.process[0] == process[0]
            if descriptor.process == process:
                self.move_on(descriptor)

    def unlock(self, process):
        self.holder = None
        self.announce(process)

    def lock_and_unlock(self, process, slot):
        self.take_lock(process)
        self.announce_file(process, self.descriptors[process, slot].file)

    def announce_file(self, process, file):
        """A call about a file may also commit the file's bare truncation, and the writes of other processes to it."""
        self.announce(process)
        self.commit_some(self.on_host(process, file))

    def publish(self, process, name):
        file = self.names[name]
        if self.files[file].creator:
            self.commit(self.on_host(process, file)[0])
        self.announce_file(process, file)

    def remove(self, name):
        file = self.names.pop(name)
        if file not in self.names.values():
            self.files[file].undefined = any(each.writable() for each in self.opened(file))
            self.buffers = [buffer for buffer in self.buffers if buffer.file != file]

    def unlink(self, process, name):
        self.announce_file(process, self.names[name])
        self.remove(name)

    def link(self, process, name, target):
        self.publish(process, name)
        self.names[target] = self.names[name]

    def rename(self, process, name, target):
        self.publish(process, name)
        if target in self.names:
            self.unlink(process, target)
        self.names[target] = self.names.pop(name)

    # --- readers ---

    def move_on(self, descriptor):
        descriptor.versions, descriptor.replaced = (self.newest(descriptor.process, descriptor.file),), False
        descriptor.shown = False

    def note_versions(self):
        """Rule 1: only a read-only descriptor keeps anything. To fill an empty file is also to append to it."""
        for descriptor in self.descriptors.values():
            newest = self.newest(descriptor.process, descriptor.file)
            if descriptor.writable():
                self.move_on(descriptor)
            elif (not descriptor.replaced or b'' in descriptor.versions) and descriptor.versions[-1:] != (newest,):
                descriptor.versions += (newest,)

    def replace(self, descriptor, committed):
        """The version that a reader keeps may lack buffered writes."""
        descriptor.versions += (committed,) * (not descriptor.replaced)
        descriptor.replaced = True

    def end_version(self, buffer):
        for descriptor in self.opened(buffer.file):
            if descriptor.process[0] == buffer.host():
                descriptor.used &= descriptor.replaced or not buffer.empties()
                self.replace(descriptor, self.files[buffer.file].content)

    def may_move(self, descriptor):
        """Notes a use of the descriptor. Returns whether the rules allow either the kept version or the newest."""
        was_used, descriptor.used = descriptor.used, True
        return not was_used or b'' in descriptor.versions or descriptor.ends or descriptor.named or descriptor.told or \
            descriptor.shown or self.own(descriptor.process, descriptor.file)

    def version_for(self, descriptor, offset):
        """Rule 6. After a change in place, only a pass from offset 0 may still get the old bytes."""
        restarts = offset == 0 and descriptor.read_start
        may_move = self.may_move(descriptor) or (descriptor.locked and not descriptor.continues(offset))
        if descriptor.replaced and (restarts or (may_move and self.may())):
            self.move_on(descriptor)
        kept = descriptor.versions
        if not descriptor.replaced and not (descriptor.read_start and descriptor.continues(offset)):
            kept = kept[-1:]
            if offset == 0 and descriptor.position is None and not descriptor.writable():
                kept += (self.files[descriptor.file].content,) * bool(self.foreign(descriptor.process, descriptor.file))
        elif not descriptor.replaced and all(later.startswith(earlier) for earlier, later in zip(kept, kept[1:])):
            kept = kept[-1:]
        descriptor.versions = (self.one_of(*dict.fromkeys(kept)),)
        return descriptor.versions[0]

    def pread(self, process, slot, length, offset):
        descriptor = self.descriptors[process, slot]
        if descriptor.replaced and self.forgets and self.may():
            return ERROR
        content = self.version_for(descriptor, offset)
        data = content[offset:offset + length]
        descriptor.ends = 0 if data else descriptor.ends + 1
        descriptor.locked = False
        descriptor.began, descriptor.position = offset, offset + len(data)
        descriptor.read_start |= offset == 0
        descriptor.at_end, descriptor.named, descriptor.told = offset + length >= len(content), False, False
        return data

    def sendfile(self, process, slot, length, offset):
        """The kernel serves sendfile(2) from pages, so the mount may miss the call, or see a read of other offsets."""
        descriptor = self.descriptors[process, slot]
        for buffer in self.on_host(process, descriptor.file):
            buffer.paged |= descriptor.writable() or process in buffer.writers
        self.files[descriptor.file].copied_on |= {process[0]}
        if descriptor.replaced and self.may():
            return ERROR
        if descriptor.replaced and descriptor.paged and offset < PAGESIZE and self.may():
            self.move_on(descriptor)
        descriptor.paged = True
        unnoticed = copy.copy(descriptor)
        if descriptor.replaced and offset == 0 and descriptor.read_start and self.may():
            descriptor.read_start = False
        data = self.pread(process, slot, length, offset)
        if self.may():
            self.descriptors[process, slot] = unnoticed
        return data

    def fstat(self, process, slot):
        descriptor = self.descriptors[process, slot]
        may_have_copied = descriptor.position is None and process[0] in self.files[descriptor.file].copied_on
        descriptor.told = descriptor.at_end or may_have_copied
        may_move = self.may_move(descriptor)
        content = self.newest(process, descriptor.file)
        if descriptor.paged and self.may():
            return len(content)
        if descriptor.replaced and not (may_move and self.may()):
            content = self.one_of(*descriptor.versions)
        elif descriptor.replaced and self.may():
            self.move_on(descriptor)
        return len(content)

    def stat(self, process, name):
        for descriptor in self.opened(self.names[name], process):
            descriptor.shown |= descriptor.replaced
        return len(self.newest(process, self.names[name]))

    def cat(self, process, name):
        file = self.names[name]
        self.meet_writers(process, file, True)
        return self.newest(process, file)
