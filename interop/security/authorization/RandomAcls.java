import java.io.PrintWriter;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import org.apache.kafka.server.authorizer.internals.CidrUtils;

/**
 * Writes random sets of ACLs with questions, and the answers of Kafka's StandardAuthorizer: RandomAcls SETS FILE.
 * crates/common/security/tests/standard_authorizer.rs describes the lines and compares them with Klamm's answers.
 */
public class RandomAcls {
    static final Random RANDOM = new Random(1);
    static final List<String> USERS = List.of("User:a", "User:b", "User:a:b", "Group:a");
    static final List<String> PRINCIPALS = List.of("User:a", "User:a", "User:b", "User:*", "User:*", "User:a:b", "Group:a", "Group:*");
    static final List<String> ADDRESSES = List.of("10.0.0.1", "10.0.0.255", "10.0.1.0", "192.168.0.1", "::1", "2001:db8::1", "2001:db9::a");
    static final List<String> HOSTS = List.of("10.0.0.1", "10.0.0.01", "10.0.0.0/24", "10.0.0.9/23", "10.0.0.255/32", "0.0.0.0/0",
        "128.0.0.0/1", "::1", "0:0:0:0:0:0:0:1", "2001:db8:0:0:0:0:0:1", "2001:db9:0:0:0:0:0:A", "2001:db8::/32", "2001:db8::/31", "::/0",
        "::1/128", "::ffff:10.0.0.0/104", "10.0.0.0/33", "localhost");
    /** Parts of names. Kafka asks about "hardcode" when it looks for any allowed resource. */
    static final List<String> PARTS = List.of("a", "a", "a", "b", "b", "ä", "ö", "*", "hard", "code");
    static final List<AclOperation> OPERATIONS = Stream.of(AclOperation.values()).filter(it -> it.code() > 2).toList();
    static final List<ResourceType> TYPES = Stream.of(ResourceType.values()).filter(it -> it.code() > 1).toList();
    static final List<String> NETWORKS = List.of("10.0.0.0/8", "010.000.0.1/08", "1.2.3/8", "1.2.3.4.5/8", "256.0.0.0/8", "1.2.3.4/33",
        "1.2.3.999/99", "1.2.3.4/", "1.2.3.4/100", "1.2.3.4/-1", "1.2.3.4/+1", "1.2.3.4/8/8", "1.2.3.1000/8", " 1.2.3.4/8", "/", "/8",
        "host/8", "*/8", "::/0", "::1/128", "::1/129", "::1/-1", "::1/+64", "::1/0064", "::1/", "::1/x", "::1/64/64", "[::1]/64",
        "FE80::/10", "fe80::1%1/64", "1::2::3/64", "1:2:3:4:5:6:7/64", "1:2:3:4:5:6:7:8/64", "1:2:3:4:5:6:7:8:9/64", "12345::/16",
        "00001::/16", "1::g/16", "::ffff:1.2.3.4/120", "::1.2.3.4/120", "::01.2.3.4/120", "1.2.3.4/:");

    final PrintWriter out;
    final StandardAuthorizer authorizer;
    final Map<Integer, StandardAcl> acls = new LinkedHashMap<>();
    /** Few of each, so that ACLs and questions meet. */
    final List<ResourceType> types = List.of(pick(TYPES), ResourceType.TOPIC, ResourceType.TOPIC, ResourceType.TOPIC);
    final List<AclOperation> operations = List.of(pick(OPERATIONS), pick(OPERATIONS),
        pick(List.of(AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS, AclOperation.WRITE)));

    RandomAcls(PrintWriter out, StandardAuthorizer authorizer) {
        this.out = out;
        this.authorizer = authorizer;
    }

    public static void main(String[] arguments) throws Exception {
        try (PrintWriter out = new PrintWriter(arguments[1], StandardCharsets.UTF_8); Metrics metrics = new Metrics()) {
            NETWORKS.forEach(network -> out.println("network\t" + network + "\t" + fault(network)));
            StandardAuthorizer authorizer = new StandardAuthorizer();
            authorizer.withPluginMetrics(new PluginMetricsImpl(metrics, Map.of()));
            authorizer.completeInitialLoad();
            for (int set = Integer.parseInt(arguments[0]); set > 0; set--) {
                new RandomAcls(out, authorizer).write();
            }
        }
    }

    static String fault(String network) {
        try {
            CidrUtils.validate(network);
            return "valid";
        } catch (IllegalArgumentException e) {
            return e.getMessage();
        }
    }

    void write() throws Exception {
        boolean allowsEveryone = RANDOM.nextInt(3) == 0;
        String superUser = RANDOM.nextInt(8) == 0 ? pick(PRINCIPALS) : "User:unused";
        authorizer.configure(Map.of("allow.everyone.if.no.acl.found", allowsEveryone, "super.users", superUser, "node.id", 1));
        authorizer.loadSnapshot(Map.of());
        line("set", allowsEveryone, superUser);
        for (int id = RANDOM.nextInt(RANDOM.nextInt(10) == 0 ? 60 : 12); id > 0; id--) {
            add(id);
        }
        for (int id : new ArrayList<>(acls.keySet())) {
            if (RANDOM.nextInt(8) == 0) {
                acls.remove(id);
                authorizer.removeAcl(new Uuid(1, id));
                line("remove", id);
            }
        }
        for (int question = 0; question < 16; question++) {
            ask();
        }
        select();
    }

    void add(int id) {
        boolean isLiteral = RANDOM.nextBoolean();
        StandardAcl acl = new StandardAcl(pick(types), isLiteral && RANDOM.nextInt(5) == 0 ? "*" : name(1, isLiteral ? 3 : 2),
            isLiteral ? PatternType.LITERAL : PatternType.PREFIXED, pick(PRINCIPALS), RANDOM.nextInt(3) == 0 ? pick(HOSTS) : "*",
            RANDOM.nextInt(4) == 0 ? AclOperation.ALL : pick(operations),
            RANDOM.nextInt(4) == 0 ? AclPermissionType.DENY : AclPermissionType.ALLOW);
        if (!acls.containsValue(acl)) {
            acls.put(id, acl);
            authorizer.addAcl(new Uuid(1, id), acl);
            line("add", id, acl.resourceType().code(), acl.patternType().code(), acl.resourceName(), acl.principal(), acl.host(),
                acl.operation().code(), acl.permissionType().code());
        }
    }

    void ask() throws Exception {
        String user = pick(USERS), address = pick(ADDRESSES), name = name(0, 3);
        // Kafka overlooks the wildcard for longer names that begin with it. Klamm does not.
        if (name.startsWith("*")) {
            name = "*";
        }
        String[] parts = user.split(":", 2);
        RequestContext context = new RequestContext(new RequestHeader(ApiKeys.METADATA, (short) 1, "", 1), "",
            InetAddress.getByName(address), new KafkaPrincipal(parts[0], parts[1]), new ListenerName("A"),
            SecurityProtocol.PLAINTEXT, ClientInformation.EMPTY, false);
        AclOperation operation = pick(operations);
        ResourceType type = pick(types);
        Action action = new Action(operation, new ResourcePattern(type, name, PatternType.LITERAL), 1, false, false);
        line("ask", user, address, operation.code(), type.code(), name,
            authorizer.authorize(context, List.of(action)).get(0) == AuthorizationResult.ALLOWED,
            authorizer.authorizeByResourceType(context, operation, type) == AuthorizationResult.ALLOWED);
    }

    void select() {
        ResourcePatternFilter pattern = new ResourcePatternFilter(or(ResourceType.ANY, pick(types)),
            RANDOM.nextInt(4) == 0 ? null : name(1, 2), PatternType.fromCode((byte) (1 + RANDOM.nextInt(4))));
        AccessControlEntryFilter entry = new AccessControlEntryFilter(or(null, pick(PRINCIPALS)), or(null, "*"),
            or(AclOperation.ANY, pick(operations)), or(AclPermissionType.ANY, AclPermissionType.ALLOW));
        List<AclBinding> selected = new ArrayList<>();
        authorizer.acls(new AclBindingFilter(pattern, entry)).forEach(selected::add);
        String ids = acls.keySet().stream().filter(id -> selected.contains(acls.get(id).toBinding())).sorted()
            .map(String::valueOf).collect(Collectors.joining(",", "[", "]"));
        line("select", pattern.resourceType().code(), pattern.patternType().code(), pattern.name(), entry.principal(), entry.host(),
            entry.operation().code(), entry.permissionType().code(), ids);
    }

    void line(Object... fields) {
        out.println(Stream.of(fields).map(String::valueOf).collect(Collectors.joining("\t")));
    }

    static String name(int least, int most) {
        return Stream.generate(() -> pick(PARTS)).limit(least + RANDOM.nextInt(most - least + 1)).collect(Collectors.joining());
    }

    static <T> T or(T often, T seldom) {
        return RANDOM.nextInt(3) == 0 ? seldom : often;
    }

    static <T> T pick(List<T> all) {
        return all.get(RANDOM.nextInt(all.size()));
    }
}
