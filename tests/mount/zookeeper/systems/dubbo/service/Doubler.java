package service;

public interface Doubler {
    // Returns twice the number, followed by " from " and the provider's port.
    String twice(int number);
}
