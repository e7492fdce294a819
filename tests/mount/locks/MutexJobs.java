// MutexJobs SERVERS PATH COMMAND... - runs the command under Curator's mutex, until the command fails.
import java.util.Arrays;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

public class MutexJobs {
    public static void main(String[] arguments) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder().connectString(arguments[0]).sessionTimeoutMs(40000)
            .ensembleTracker(false).retryPolicy(new RetryForever(100)).build();
        client.start();
        InterProcessMutex mutex = new InterProcessMutex(client, arguments[1]);
        ProcessBuilder job = new ProcessBuilder(Arrays.copyOfRange(arguments, 2, arguments.length));
        for (int status = 0; status == 0; mutex.release()) {
            mutex.acquire();
            status = job.start().waitFor();
        }
        client.close();
    }
}
