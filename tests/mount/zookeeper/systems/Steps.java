// The loop of a client that start_work has started. The loop numbers its steps from 1, and appends the number of each completed
// step to the file NAME.steps. It ends when the file NAME.stop exists. A step that fails ends the program with status 1.
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;

public class Steps {
    public interface Step {
        void run(int number) throws Exception;
    }

    public static void repeat(Step step) {
        String name = System.getenv("STEPS_NAME");
        try (var acknowledged = new PrintStream(name + ".steps")) {
            for (int number = 1; !Files.exists(Path.of(name + ".stop")); number++) {
                step.run(number);
                acknowledged.println(number);
                Thread.sleep(250); // The servers need the processors too.
            }
        } catch (Exception failure) {
            failure.printStackTrace();
            System.exit(1);
        }
    }
}
