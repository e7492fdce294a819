"""The rules of WRITING in pactfs-semantics(7), for several processes on several hosts. The model is pure.

A World is one state that the rules allow. Each method follows one call. Where the rules leave a choice, the method
asks may() or one_of(), and successors() runs it once for every combination of answers. The test keeps the worlds that
agree with what it saw, and fails if none is left.

There is no clock, so the mounts need a commit interval that never passes. Each mount is up to date when a call begins.
A process is a pair of its host and a number, and stands for its children too."""
import copy
from dataclasses import dataclass, field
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
    undefined: bool = False  # The file was removed while it had a writer, and each host has its own content.


@dataclass
class Buffer:
    """Uncommitted changes of one file on one host."""
    file: int
    writers: frozenset
    edits: tuple = ()
    mode: int = None
    precedes: frozenset = frozenset()  # the new files that were created after these writes
    is_cut: bool = False  # It was emptied by ftruncate(2), which an unlock or a removal may commit.
    paged: bool = False  # A writer has copied the file through the kernel's pages, which all processes of the host share.
    overtaken: bool = False  # Another process on the host has emptied the file since.
    outdated: bool = False  # It is a bare truncation, and a later change has been committed. Either may count as the last.

    def empties(self):
        return self.edits[:1] == (EMPTY,)

    def has_data(self):
        return any(data is not None for _, data in self.edits)

    def may_show(self):
        """Whether the descriptors of other processes on the host may see these edits.

        A rewrite stays hidden unless it sets a size, as programs do before they map a file."""
        return not self.empties() or self.paged or any(at and data is None for at, data in self.edits)

    def host(self):
        return min(self.writers)[0]


@dataclass
class Descriptor:
    process: tuple
    file: int
    flags: int
    versions: tuple  # the committed contents from the last read on, up to the present or to a replacement
    replaced: bool = False
    used: bool = False  # Before its first read or fstat, a descriptor has no version to keep, and may take the newest.
    named: bool = False  # Its process has made a name, which may be a lock, since the last read.
    at_end: bool = False  # Its last read reached the end, so fstat may show the newest version, as pollers need.
    told: bool = False  # fstat has done so.
    shown: bytes = None  # the content that the last read saw, if it had buffered writes
    began: int = None  # where the last read began
    position: int = None  # where the last read ended
    read_start: bool = False
    ends: int = 0  # how many reads in a row have returned end-of-file
    late_ends: int = 0  # those of them that came after the replacement
    emptied: bool = False
    dirty: bool = False
    is_log: bool = False  # One of its writes has been committed.

    def writable(self):
        return self.flags & O_ACCMODE != O_RDONLY

    def readable(self):
        return self.flags & O_ACCMODE != O_WRONLY

    def continues(self, offset):
        """A shell seeks back into the block that it has read."""
        return self.position is not None and self.began < offset <= self.position and not self.ends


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
            yield world, method(world, *arguments)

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
        for older in self.on_host(min(buffer.writers), buffer.file):
            if older.overtaken and not buffer.overtaken:
                (self.commit if self.may() else self.drop)(older)
        if not (buffer.outdated and self.may()):
            self.change(buffer.file, buffer.edits, buffer.writers)
        file.mode = buffer.mode or file.mode
        for descriptor in self.opened(buffer.file):
            if descriptor.process in buffer.writers and descriptor.dirty:
                descriptor.dirty, descriptor.is_log = False, True
        if creator := file.creator:
            file.creator = None
            self.announce(creator, lambda earlier: buffer.file in earlier.precedes)

    def change(self, number, edits, writers):
        file = self.files[number]
        was_empty = not file.content
        file.content = edited(file.content, edits)
        file.commits += 1
        for buffer in self.buffers:
            buffer.outdated |= buffer.file == number and buffer.edits == (EMPTY,) and not file.creator
        for descriptor in self.opened(number):
            if descriptor.process in writers and descriptor.replaced and EMPTY not in edits and self.may():
                # Another process has replaced the file since these writes, and a commit is no new write.
                descriptor.versions = tuple(edited(version, edits) for version in descriptor.versions)
            elif descriptor.process in writers or file.creator:
                scan = descriptor.position, descriptor.shown
                self.move_on(descriptor)
                if len(writers) > 1 and EMPTY not in edits:  # Rule 6 also covers a writer over whose bytes another one has written.
                    descriptor.position, descriptor.shown = scan
            elif EMPTY in edits:
                # To fill an empty file is also to append to it. A process that has emptied the file sees an empty file too.
                own = self.own(descriptor.process, number)
                descriptor.used &= descriptor.replaced or not (was_empty or (own and own.edits == (EMPTY,)))
                descriptor.replaced = True
                if descriptor.shown:  # The version that a reader keeps has the buffered writes that the reader has seen.
                    descriptor.versions += (descriptor.shown,)
            if descriptor.process not in writers and not (descriptor.replaced and descriptor.used):
                descriptor.versions += (file.content,)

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
        for buffer in [each for each in self.buffers if each.host() == process[0]]:
            is_visible = self.files[buffer.file].creator or (self.opened(buffer.file, process) and buffer.may_show())
            if process in buffer.writers and buffer.has_data() and is_due(buffer):
                self.commit(buffer)
            elif is_visible or (process in buffer.writers and (buffer.edits != (EMPTY,) or buffer.is_cut)):
                self.commit_some([buffer])

    # --- writers ---

    def buffer_for(self, process, file, empties):
        """Two processes on a host change a file in the order of their calls, unless each writes a version of its own."""
        own = self.own(process, file)
        for other in self.foreign(process, file):
            is_rival = other is not own and other.empties() and (empties or (own and own.empties()))
            if other.overtaken or (is_rival and not (other.paged and not own and self.may())):
                continue
            how = self.one_of('commit', 'join', *['overtake'] * (empties and other is not own))
            if how == 'commit':
                self.commit(other)
            elif how == 'join':
                other.writers |= {process}
            else:
                other.overtaken = True
        if not self.own(process, file):
            self.buffers.append(Buffer(file, frozenset({process})))
        return self.own(process, file)

    def edit(self, process, file, edit):
        buffer = self.buffer_for(process, file, edit == EMPTY)
        if buffer.outdated and self.may():
            buffer.edits = ()
        if edit == EMPTY:
            self.keep_paged(buffer, process)
            buffer.edits, buffer.precedes = (), frozenset()
            self.cut_writes(buffer)
        buffer.edits, buffer.outdated = buffer.edits + (edit,), False
        for descriptor in self.opened(file, process):
            self.move_on(descriptor)
        return buffer

    def keep_paged(self, buffer, process):
        """Rule 6: a rewrite that the pages have shown to the host is a version, which other processes may keep."""
        for descriptor in self.opened(buffer.file) if buffer.paged and buffer.has_data() else ():
            if descriptor.process != process and descriptor.process[0] == process[0] and not descriptor.replaced and self.may():
                descriptor.versions = (edited(self.files[buffer.file].content, buffer.edits),)
                descriptor.replaced = descriptor.used = True

    def cut_writes(self, buffer):
        """A write that a truncation has removed need not count as committed later (rule 8)."""
        for descriptor in self.opened(buffer.file):
            if descriptor.process in buffer.writers and descriptor.dirty and not descriptor.is_log:
                descriptor.dirty = self.may()

    def create(self, process, name):
        """The name is an announcement, at the latest when another host sees it."""
        file = self.names[name] = len(self.files)
        self.announce(process, lambda buffer: False)
        for buffer in self.buffers:
            if process in buffer.writers and buffer.has_data():
                buffer.precedes |= {file}
        self.files.append(File(creator=process))
        self.buffers.append(Buffer(file, frozenset({process})))

    def open(self, process, slot, name, flags):
        if name not in self.names:
            self.create(process, name)
        elif flags & O_TRUNC:
            self.edit(process, self.names[name], EMPTY)
        else:
            self.meet_writers(process, self.names[name], flags & O_ACCMODE == O_RDONLY)
        file = self.names[name]
        self.descriptors[process, slot] = Descriptor(process, file, flags, (self.files[file].content,), emptied=bool(flags & O_TRUNC))
        self.descriptors[process, slot].dirty = bool(flags & O_TRUNC) and self.may()

    def meet_writers(self, process, file, only_reads):
        """An open for reading waits for the commit of what unrelated processes on its host have written.

        A process that has writes of its own reads those, and need not wait."""
        for other in self.foreign(process, file):
            if self.files[file].creator or process in other.writers or (only_reads and other.edits == (EMPTY,) and not other.is_cut):
                continue
            if only_reads and other.has_data() and not other.paged and not self.own(process, file):
                self.commit(other)
            else:
                self.commit_some([other])

    def write(self, process, slot, data, offset):
        descriptor = self.descriptors[process, slot]
        if descriptor.flags & O_APPEND:
            buffer = self.buffer_for(process, descriptor.file, False)
            if buffer.outdated and self.may():
                buffer.edits = ()
            buffer.outdated = False
            offset = len(edited(self.files[descriptor.file].content, buffer.edits))
        buffer = self.edit(process, descriptor.file, (offset, data))
        descriptor.dirty = True
        if descriptor.flags & (O_APPEND | O_SYNC):
            self.commit(buffer)
        return len(data)

    def ftruncate(self, process, slot, size):
        descriptor = self.descriptors[process, slot]
        self.edit(process, descriptor.file, (size, None)).is_cut = True
        descriptor.emptied |= size == 0
        descriptor.dirty = descriptor.dirty or self.may()

    def truncate(self, process, name, size):
        """truncate(2) is committed at once. It cuts the earlier writes, or follows them."""
        file = self.names[name]
        self.commit_some(self.on_host(process, file))
        for buffer in self.on_host(process, file):
            buffer.edits = (buffer.edits if size else ()) + ((size, None),)
            buffer.outdated = False
        for descriptor in self.opened(file, process):
            self.move_on(descriptor)
        if not self.files[file].creator:
            self.change(file, ((size, None),), {process})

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
        if not (self.own(process, file) and self.own(process, file).outdated):
            self.commit_own(process, file)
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
        del self.descriptors[process, slot]

    def exit(self, process):
        if self.holder == process:
            self.unlock(process)
        for owner, slot in list(self.descriptors):
            if owner == process:
                self.close(process, slot)

    def kill(self, process):
        """Rule 8: the writes are discarded, unless an earlier write of their descriptor has been committed."""
        for buffer in [each for each in self.buffers if process in each.writers]:
            writers = [each for each in self.opened(buffer.file, process) if each.writable()]
            logs = [each.is_log for each in writers]
            if any(logs) and (all(logs) or self.may()):
                self.commit(buffer)
        for buffer in [each for each in self.buffers if process in each.writers]:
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
        descriptor.versions, descriptor.replaced = (self.files[descriptor.file].content,), False
        descriptor.position, descriptor.shown, descriptor.late_ends = None, None, 0

    def seen_by(self, process, file, content, begins=False):
        """Rule 1: a process sees its own writes. It sees those of its host in a new file, and may see others.

        Another process's rewrite must not show in the middle of a file, so it may show only to a call that begins anew."""
        if buffer := self.own(process, file):
            return content if buffer.outdated and self.may() else edited(content, buffer.edits)
        for other in self.on_host(process, file):
            if self.files[file].creator or ((begins or other.may_show()) and self.may()):
                return edited(content, other.edits)
        return content

    def may_move(self, descriptor):
        """Notes a use of the descriptor. Returns whether the rules allow either the kept version or the newest."""
        was_used, descriptor.used = descriptor.used, True
        return not (was_used and descriptor.readable()) or descriptor.ends or descriptor.named or descriptor.told or self.own(
            descriptor.process, descriptor.file)

    def version_for(self, descriptor, offset):
        """Rule 6. After a change in place, only a read that continues the last one may still get the old bytes."""
        restarts = offset == 0 and descriptor.read_start
        waits = descriptor.late_ends > 1 and offset == descriptor.position
        may_move = self.may_move(descriptor)
        if descriptor.replaced and (restarts or waits or (may_move and self.may())):
            self.move_on(descriptor)
        if descriptor.replaced:
            descriptor.versions = (self.one_of(*descriptor.versions),)
        else:
            first, last = descriptor.versions[0], descriptor.versions[-1]
            if not (descriptor.continues(offset) and not last.startswith(first) and self.may()):
                descriptor.versions = (last,)
        return descriptor.versions[0]

    def pread(self, process, slot, length, offset):
        descriptor = self.descriptors[process, slot]
        if descriptor.replaced and self.forgets and self.may():
            return ERROR
        if descriptor.shown and descriptor.continues(offset) and self.may():
            content = descriptor.shown
        else:
            begins = not descriptor.used or (offset == 0 and descriptor.read_start)
            version = self.version_for(descriptor, offset)
            content = self.seen_by(process, descriptor.file, version, begins)
            descriptor.shown = None if content == version else content
        data = content[offset:offset + length]
        descriptor.ends = 0 if data else descriptor.ends + 1
        descriptor.late_ends = 0 if data or not descriptor.replaced else descriptor.late_ends + 1
        descriptor.began, descriptor.position = offset, offset + len(data)
        descriptor.read_start |= offset == 0
        descriptor.at_end, descriptor.named, descriptor.told = offset + length >= len(content), False, False
        return data

    def sendfile(self, process, slot, length, offset):
        """The kernel serves sendfile(2) from pages, so the mount may miss the call, or see a read of other offsets."""
        descriptor = self.descriptors[process, slot]
        for buffer in self.on_host(process, descriptor.file):
            buffer.paged |= descriptor.writable() or process in buffer.writers
        # The host has one set of pages. Once they may show another process's rewrite, the committed version is an old one.
        is_rewritten = not self.own(process, descriptor.file) and any(
            other.empties() and other.may_show() for other in self.foreign(process, descriptor.file))
        if (descriptor.replaced or is_rewritten) and self.may():
            return ERROR
        unnoticed = copy.copy(descriptor)
        if descriptor.replaced and offset == 0 and descriptor.read_start and self.may():
            descriptor.read_start = False
        data = self.pread(process, slot, length, offset)
        if self.may():
            self.descriptors[process, slot] = unnoticed
        return data

    def fstat(self, process, slot):
        descriptor = self.descriptors[process, slot]
        descriptor.told = descriptor.at_end
        may_move = self.may_move(descriptor)
        content = self.files[descriptor.file].content
        if descriptor.replaced and not (may_move and self.may()):
            content = self.one_of(*descriptor.versions)
        elif descriptor.replaced and self.may():
            self.move_on(descriptor)
        return len(self.seen_by(process, descriptor.file, content))

    def stat(self, process, name):
        """The kernel does not tell stat(2) from fstat(2), so a process may get the size of a version that it keeps."""
        file = self.names[name]
        kept = [version for each in self.opened(file, process) if each.replaced for version in each.versions]
        return len(self.seen_by(process, file, self.one_of(self.files[file].content, *kept), begins=True))

    def cat(self, process, name):
        file = self.names[name]
        self.meet_writers(process, file, True)
        return self.seen_by(process, file, self.files[file].content)
