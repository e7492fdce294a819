// Serves a Doubler on the port of the argument.
package service;

import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

public record Provider(int port) implements Doubler {
    @Override
    public String twice(int number) {
        return 2 * number + " from " + port;
    }

    public static void main(String[] arguments) throws Exception {
        int port = Integer.parseInt(arguments[0]);
        var service = new ServiceConfig<Doubler>();
        service.setInterface(Doubler.class);
        service.setRef(new Provider(port));
        DubboBootstrap.getInstance().application("provider").protocol(new ProtocolConfig("dubbo", port)).service(service).start();
        System.out.println("the provider serves");
        Thread.currentThread().join();
    }
}
