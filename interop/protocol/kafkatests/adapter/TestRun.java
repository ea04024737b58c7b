package adapter;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/** The state of one test. Threads that the test starts inherit it, so that several tests can run at once. */
final class TestRun {
    static final InheritableThreadLocal<TestRun> CURRENT = new InheritableThreadLocal<>();

    final Path folder;
    final long started = System.currentTimeMillis();
    final Thread thread = Thread.currentThread();
    final List<Node> nodes = new CopyOnWriteArrayList<>();
    /** The procedures that the test has set in Kafka's class Exit, under the keys "exit" and "halt". */
    final Map<String, Object> exitProcedures = new ConcurrentHashMap<>();

    volatile boolean usedCluster;
    volatile boolean closing;
    volatile boolean timedOut;
    /** The reason why the test cannot run against a separate process, or null. */
    volatile String cannotRun;
    volatile String jaasFile;

    TestRun(Path folder) {
        this.folder = folder;
    }

    static TestRun current() {
        TestRun run = CURRENT.get();
        return run != null ? run : new TestRun(Options.OUT.resolve("logs/outside"));
    }

    void killNodes() {
        closing = true;
        nodes.forEach(Node::kill);
    }
}
