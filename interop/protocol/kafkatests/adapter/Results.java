package adapter;

import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;

/** Follows the tests of one worker thread, ends their nodes, and writes a line for each test to results.tsv. */
final class Results implements TestExecutionListener {
    /** SKIPPED is for a test that starts no node or whose assumptions do not hold. */
    enum Verdict { PASSED, FAILED, PANICKED, CANNOT_RUN, SKIPPED, LISTED }

    static final Set<TestRun> RUNNING = ConcurrentHashMap.newKeySet();
    private static final AtomicInteger SERIAL = new AtomicInteger();

    /** Owns the nodes of a class that starts one cluster for all of its tests. */
    private TestRun classRun;

    @Override
    public void executionStarted(TestIdentifier test) {
        if (test.getParentId().isEmpty()) return;
        String folder = (name(test).replaceAll(".*\\.", "") + "-" + SERIAL.incrementAndGet()).replaceAll("\\W+", "-");
        TestRun run = new TestRun(Options.OUT.resolve("logs").resolve(folder));
        if (isClass(test)) classRun = run;
        if (test.isTest()) RUNNING.add(run);
        TestRun.CURRENT.set(run);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        try {
            if (test.isTest()) finishTest(test, result);
            else finishContainer(test, result);
        } catch (IOException e) {
            // JUnit would only log an exception of a listener.
            write(Verdict.FAILED, name(test), 0, "adapter: " + describe(e), "");
        }
    }

    private void finishContainer(TestIdentifier test, TestExecutionResult result) throws IOException {
        Optional<String> panic = isClass(test) ? panic(classRun) : Optional.empty();
        if (panic.isPresent()) {
            write(Verdict.PANICKED, name(test), 0, panic.get(), "");
        } else if (result.getStatus() == TestExecutionResult.Status.FAILED) {
            Throwable failure = result.getThrowable().orElseThrow();
            failure.printStackTrace();
            boolean cannotRun = classRun != null && classRun.cannotRun != null;
            write(cannotRun ? Verdict.CANNOT_RUN : Verdict.FAILED, name(test), 0, describe(failure), "");
        }
    }

    private void finishTest(TestIdentifier test, TestExecutionResult result) throws IOException {
        TestRun run = TestRun.current();
        RUNNING.remove(run);
        Thread.interrupted(); // clears the interrupt of a timeout
        run.killNodes();
        Node.forget(run);
        TestRun.CURRENT.set(classRun);

        Optional<String> panic = panic(run);
        Verdict verdict = panic.isPresent() ? Verdict.PANICKED : verdict(run, result);
        String detail = panic.or(() -> Optional.ofNullable(run.cannotRun))
            .orElse((run.timedOut ? "timed out; " : "") + result.getThrowable().map(Results::describe).orElse(""));
        if (verdict == Verdict.FAILED || verdict == Verdict.PANICKED) {
            Files.createDirectories(run.folder);
            try (var out = new PrintStream(run.folder.resolve("failure.txt").toFile())) {
                result.getThrowable().ifPresent(failure -> failure.printStackTrace(out));
            }
        } else {
            Utils.delete(run.folder.toFile());
        }
        write(verdict, name(test), System.currentTimeMillis() - run.started, detail, test.getDisplayName());
    }

    private Verdict verdict(TestRun run, TestExecutionResult result) {
        if (run.cannotRun != null) return Verdict.CANNOT_RUN;
        if (run.timedOut || result.getStatus() == TestExecutionResult.Status.FAILED) return Verdict.FAILED;
        if (result.getStatus() == TestExecutionResult.Status.ABORTED) return Verdict.SKIPPED;
        return run.usedCluster || classRun.usedCluster ? Verdict.PASSED : Verdict.SKIPPED;
    }

    private static Optional<String> panic(TestRun run) throws IOException {
        for (Node node : run.nodes) {
            Optional<String> panic = node.panic();
            if (panic.isPresent()) return panic;
        }
        return Optional.empty();
    }

    private static boolean isClass(TestIdentifier test) {
        return test.getParentId().isPresent() && !(test.getSource().orElse(null) instanceof MethodSource);
    }

    private static String name(TestIdentifier test) {
        return test.getSource().orElse(null) instanceof MethodSource source
            ? Selection.name(source.getClassName(), source.getMethodName(), test.getUniqueId())
            : Selection.nameOfClass(test.getLegacyReportingName());
    }

    /** The exception and its root cause, without the names of packages. */
    static String describe(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null) cause = cause.getCause();
        String text = cause == failure ? shorten(failure, 600) : shorten(failure, 250) + " <- " + shorten(cause, 350);
        return text.replaceAll("\\b(org|java)(\\.[a-z0-9]+)+\\.(?=[A-Z])", "");
    }

    private static String shorten(Throwable failure, int length) {
        String text = failure.toString();
        return text.length() > length ? text.substring(0, length) + "..." : text;
    }

    /** The label is JUnit's description of the invocation, with its parameters. */
    static synchronized void write(Verdict verdict, String name, long ms, String detail, String label) {
        String line = String.join("\t", verdict.name(), name, Long.toString(ms), detail.replaceAll("\\s+", " "),
            label.replaceAll("\\s+", " "));
        try {
            Files.write(Options.OUT.resolve("results.tsv"), List.of(line), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
