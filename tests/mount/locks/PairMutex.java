// PairMutex SERVERS - for each line "PATH JOB ID" of its input, runs `sh JOB ID` under Curator's mutex, in a thread of its own.
import java.util.Scanner;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class PairMutex {
    public static void main(String[] arguments) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0]).sessionTimeoutMs(40000)
            .ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
        client.start();
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            String[] words = input.nextLine().split(" ");
            new Thread(() -> {
                try {
                    InterProcessMutex mutex = new InterProcessMutex(client, words[0]);
                    mutex.acquire();
                    new ProcessBuilder("sh", words[1], words[2]).start().waitFor();
                    mutex.release();
                } catch (Exception error) {
                    error.printStackTrace();
                }
            }).start();
        }
    }
}
