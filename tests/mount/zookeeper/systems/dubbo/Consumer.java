// Calls a provider in each step, and prints the answer or the failure. A wrong answer ends the program.
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;
import org.apache.dubbo.rpc.RpcException;
import service.Doubler;

public class Consumer {
    static void call(Doubler doubler, int number) {
        try {
            String answer = doubler.twice(number);
            if (!answer.startsWith(2 * number + " from ")) {
                throw new IllegalStateException("the answer for " + number + " is " + answer);
            }
            System.out.println("answer " + answer);
        } catch (RpcException failure) {
            System.out.println("failed call: " + failure);
        }
    }

    public static void main(String[] arguments) {
        var reference = new ReferenceConfig<Doubler>();
        reference.setInterface(Doubler.class);
        DubboBootstrap.getInstance().application("consumer").reference(reference).start();
        Steps.repeat(number -> call(reference.get(), number));
        System.exit(0); // Dubbo's threads would keep the program running.
    }
}
