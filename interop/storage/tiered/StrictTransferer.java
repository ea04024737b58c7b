// Copies files for Kafka's LocalTieredStorage, and fails if one is missing. The default skips such a file, so a new leader
// whose retention deletes a segment during its copy records a complete segment that cannot be read.
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import org.apache.kafka.server.log.remote.storage.Transferer;

public class StrictTransferer implements Transferer {
    @Override
    public void transfer(File from, File to) throws IOException {
        Files.copy(from.toPath(), to.toPath());
    }

    @Override
    public void transfer(ByteBuffer from, File to) throws IOException {
        byte[] bytes = new byte[from.remaining()];
        from.get(bytes);
        Files.write(to.toPath(), bytes);
    }
}
