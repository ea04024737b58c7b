import java.io.FileInputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.HexFormat;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** For each line `FILE<tab>RULES` of a file: the principal that Kafka gives the certificate, in hexadecimal, or `-`. */
public class Principals {
    public static void main(String[] arguments) throws Exception {
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] words = line.split("\t");
            try (var file = new FileInputStream(words[0])) {
                var certificate = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(file);
                String name = SslPrincipalMapper.fromRules(words[1]).getName(certificate.getSubjectX500Principal().getName());
                System.out.println(HexFormat.of().formatHex(name.getBytes(StandardCharsets.UTF_8)));
            } catch (SslPrincipalMapper.NoMatchingRule none) {
                System.out.println("-");
            }
        }
    }
}
