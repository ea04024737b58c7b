package adapter;

/**
 * The test needs something that only a broker inside the JVM has. It is an Error, and no AssertionError, so that
 * the tests' retry loops do not swallow it.
 */
final class CannotRun extends Error {
    private static final long serialVersionUID = 1;

    CannotRun(TestRun run, String reason) {
        super(reason);
        if (run.cannotRun == null) run.cannotRun = reason;
    }
}
