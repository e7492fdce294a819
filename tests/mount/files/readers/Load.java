// java Load WAY PATH: one of the readers of table.py.
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

public class Load {
    static String load(String way, Path path, Path copy) throws IOException {
        switch (way) {
        case "readAllBytes":
            return new String(Files.readAllBytes(path));
        case "readAllLines":
            return String.join("", Files.readAllLines(path));
        default:
            return Files.readString(Files.copy(path, copy, StandardCopyOption.REPLACE_EXISTING));
        }
    }

    public static void main(String[] arguments) {
        for (int i = 0; i < 4; i++) {
            Path copy = Path.of("copy" + i);
            new Thread(() -> {
                while (true) {
                    try {
                        System.out.println(load(arguments[0], Path.of(arguments[1]), copy));
                    } catch (IOException error) {
                        System.out.println("!" + error);
                    }
                }
            }).start();
        }
    }
}
