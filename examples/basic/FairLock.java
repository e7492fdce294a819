// usage: java FairLock.java DIRECTORY
//
// Takes the fair lock of DIRECTORY. An exception ends this process, which removes the entry. A program that goes on after an
// exception must remove its entry itself, as fair_lock.py does.
import java.nio.channels.FileChannel;
import java.nio.file.*;
import java.util.UUID;

public class FairLock {
    public static void main(String[] args) throws Exception {
        Path directory = Files.createDirectories(Path.of(args[0]));
        String me = "-" + UUID.randomUUID();
        Files.createDirectory(directory.resolve("{seq}{owner=" + ProcessHandle.current().pid() + "}" + me));

        // An exclusive lock needs a channel for writing. The close frees the lock, and throws if the lock may have been lost.
        try (DirectoryStream<Path> mine = Files.newDirectoryStream(directory, "*" + me);
             FileChannel turn = FileChannel.open(mine.iterator().next().resolve(".pact/turn"), StandardOpenOption.WRITE)) {
            turn.lock();
            System.out.println("I hold the lock");
        }
    }
}
