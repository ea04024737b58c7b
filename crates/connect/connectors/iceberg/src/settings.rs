//! The settings of the sink. Those below `iceberg.catalog.` are read by name, because the catalog can replace them.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Importance, Setting};

pub const TABLES: Setting = Setting::list("iceberg.tables")
    .importance(Importance::High)
    .doc("The tables, each as NAMESPACE.TABLE. Without a route field, each gets all records.");
pub const IS_DYNAMIC: Setting = Setting::boolean("iceberg.tables.dynamic-enabled", false)
    .doc("Whether the value of the route field, in lower case, is the name of a record's table.");
pub const ROUTE_FIELD: Setting = Setting::string("iceberg.tables.route-field")
    .doc("The field that selects the tables of a record. Dots lead to nested fields.");
pub const BRANCH: Setting = Setting::string("iceberg.tables.default-commit-branch")
    .doc("The branch that gets the rows, instead of main.");
pub const ID_COLUMNS: Setting = Setting::string("iceberg.tables.default-id-columns").doc(
    "The columns that identify a row for upserts. By default, they are the table's identifier fields, or else the \
     fields of the records' keys.",
);
pub const PARTITION_BY: Setting = Setting::string("iceberg.tables.default-partition-by").doc(
    "The partitioning of new tables, such as region,day(created),bucket(id,16). The transforms are year, month, day, \
     hour, bucket and truncate.",
);
pub const PER_TABLE: Setting = Setting::prefix("iceberg.table.").doc(
    "iceberg.table.NAME.route-regex selects the records of a table by their route field. commit-branch, id-columns and \
     partition-by replace the defaults for it.",
);
pub const CREATES: Setting = Setting::boolean("iceberg.tables.auto-create-enabled", false)
    .doc("Whether missing tables and namespaces are created.");
pub const CREATE_PROPERTIES: Setting = Setting::prefix("iceberg.tables.auto-create-props.")
    .doc("The properties of new tables, such as format-version and history.expire.max-snapshot-age-ms.");
pub const WRITE_PROPERTIES: Setting = Setting::prefix("iceberg.tables.write-props.")
    .doc("Replaces a table's properties for the sink's files, such as write.parquet.compression-codec.");
pub const EVOLVES: Setting = Setting::boolean("iceberg.tables.evolve-schema-enabled", false).doc(
    "Whether columns are added, widened and made optional. Otherwise, fields without a column are left out.",
);
pub const FORCES_OPTIONAL: Setting = Setting::boolean("iceberg.tables.schema-force-optional", false)
    .doc("Whether the columns of new tables are optional even if their fields are required.");
pub const IGNORES_CASE: Setting = Setting::boolean("iceberg.tables.schema-case-insensitive", false)
    .doc("Whether the names of fields and columns may differ in case.");
pub const USES_DEFAULTS: Setting = Setting::boolean("iceberg.tables.replace-null-with-default", true)
    .doc("Whether a field that is null gets the default of its schema. With upserts, the default is false.");
pub const UPSERTS: Setting = Setting::boolean("iceberg.tables.upsert-mode-enabled", false)
    .doc("Whether a record replaces the row with its id. Tombstones then delete, and Debezium's events are applied.");
pub const CDC_FIELD: Setting = Setting::string("iceberg.tables.cdc-field")
    .doc("The field whose value D or true deletes the row with the record's id. It enables upserts.");
pub const INTERVAL: Setting = Setting::int("iceberg.control.commit.interval-ms")
    .default("300000")
    .at_least(0)
    .doc("The time for which a task collects records before it commits them.");
pub const BUFFER: Setting = Setting::long("klamm.buffer.bytes")
    .default("268435456")
    .at_least(1 << 20)
    .doc("The memory of a task for rows and files. Files have at most a quarter of this size.");
pub const MAINTENANCE: Setting = Setting::string("klamm.iceberg.maintenance")
    .default("auto")
    .rule(Rule::OneOfAnyCase(&["auto", "true", "false"]))
    .doc(
        "Whether the sink merges files and manifests, and expires snapshots. With auto, it does so for the tables that \
         it has created, except in S3 Tables.",
    );
pub const COLUMNS_MAX: Setting = Setting::int("klamm.iceberg.columns.max")
    .default("1000")
    .at_least(1)
    .doc("A record that would give a table more columns than this, nested ones included, is a bad record.");
pub const NEW_TOPICS: Setting = Setting::list("klamm.iceberg.new.topic.ids")
    .doc("The ids of topics that replace one of the same name. The table's offsets of the old topic are forgotten.");
pub const COPIED_TOPICS: Setting = Setting::list("klamm.iceberg.copied.topic.ids")
    .doc("The ids of topics that have the records of an earlier one at the same offsets, as after a link's promotion.");
pub const PLACEHOLDER: Setting = Setting::string("klamm.unavailable.value.placeholder")
    .default("__debezium_unavailable_value")
    .doc("With upserts, a column with this value keeps that of the old row.");

pub const CATALOG_PREFIX: &str = "iceberg.catalog.";
pub const TYPE: Setting =
    Setting::string("iceberg.catalog.type").importance(Importance::High).doc("It must be rest.");
pub const CLASS: Setting = Setting::string("iceberg.catalog.catalog-impl")
    .doc("Instead of the type, org.apache.iceberg.rest.RESTCatalog.");
pub const URI: Setting =
    Setting::string("iceberg.catalog.uri").importance(Importance::High).doc("The URL of the REST catalog.");
pub const HADOOP: Setting = Setting::prefix("iceberg.hadoop.").internal();

const NO_COORDINATOR: &str = "each task commits its own files, without a coordinator or a control topic";

pub const SETTINGS: &[Setting] = &[
    TABLES,
    IS_DYNAMIC,
    ROUTE_FIELD,
    BRANCH,
    ID_COLUMNS,
    PARTITION_BY,
    PER_TABLE,
    CREATES,
    CREATE_PROPERTIES,
    WRITE_PROPERTIES,
    EVOLVES,
    FORCES_OPTIONAL,
    IGNORES_CASE,
    USES_DEFAULTS,
    UPSERTS,
    CDC_FIELD,
    INTERVAL,
    BUFFER,
    MAINTENANCE,
    COLUMNS_MAX,
    NEW_TOPICS,
    COPIED_TOPICS,
    PLACEHOLDER,
    TYPE,
    CLASS,
    URI,
    Setting::string("iceberg.catalog.warehouse").doc("The warehouse that the catalog is asked for."),
    Setting::string("iceberg.catalog.prefix").doc("The part of the catalog's paths after v1, if it names none itself."),
    Setting::prefix("iceberg.catalog.table-default.").doc("Properties of new tables, unless auto-create-props has them."),
    Setting::prefix("iceberg.catalog.table-override.").doc("Properties of new tables that replace auto-create-props."),
    Setting::prefix("iceberg.catalog.header.").doc(
        "Header fields for the catalog. X-Iceberg-Access-Delegation=vended-credentials asks it for the credentials of \
         the object store.",
    ),
    Setting::string("iceberg.catalog.rest.auth.type")
        .supports(&["none", "basic", "oauth2", "sigv4"])
        .doc("The kind of login. Only basic must be named; the others follow from their settings."),
    Setting::password("iceberg.catalog.token").doc("A bearer token."),
    Setting::password("iceberg.catalog.credential").doc("CLIENT_ID:SECRET, with which tokens are requested and renewed."),
    Setting::string("iceberg.catalog.oauth2-server-uri").doc("The URL for tokens, instead of the catalog's v1/oauth/tokens."),
    Setting::string("iceberg.catalog.scope").doc("The scope of the tokens, instead of catalog."),
    Setting::string("iceberg.catalog.audience").doc("The audience of the tokens."),
    Setting::string("iceberg.catalog.resource").doc("The resource of the tokens."),
    Setting::string("iceberg.catalog.rest.auth.basic.username").doc("The user of a basic login."),
    Setting::password("iceberg.catalog.rest.auth.basic.password").doc("The password of a basic login."),
    Setting::boolean("iceberg.catalog.rest.sigv4-enabled", false).doc("Whether requests are signed for Amazon."),
    Setting::string("iceberg.catalog.rest.signing-name").doc("The service in signatures, such as glue or s3tables."),
    Setting::string("iceberg.catalog.rest.signing-region").doc("The region in signatures."),
    Setting::string("iceberg.catalog.rest.access-key-id").doc("The key for signatures. By default, it is found as for S3."),
    Setting::password("iceberg.catalog.rest.secret-access-key").doc("Its secret."),
    Setting::password("iceberg.catalog.rest.session-token").doc("Its session token."),
    Setting::string("iceberg.catalog.client.region").doc("The region of S3."),
    Setting::string("iceberg.catalog.s3.region").doc("Another name for client.region."),
    Setting::string("iceberg.catalog.client.credentials-provider")
        .supports(&["software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider"])
        .doc("Without keys in the settings, the usual sources of credentials are tried in their order."),
    Setting::string("iceberg.catalog.client.assume-role.arn").doc("A role that is assumed for S3 and for signatures."),
    Setting::string("iceberg.catalog.client.assume-role.external-id").doc("The external id for that role."),
    Setting::string("iceberg.catalog.client.assume-role.session-name").doc("The name of its sessions."),
    Setting::string("iceberg.catalog.client.assume-role.region").doc("The region, if client.region is not set."),
    Setting::string("iceberg.catalog.client.factory")
        .supports(&["org.apache.iceberg.aws.AssumeRoleAwsClientFactory"])
        .doc("It is not needed to assume a role."),
    Setting::string("iceberg.catalog.s3.endpoint").doc("The URL of another service than Amazon's."),
    Setting::boolean("iceberg.catalog.s3.path-style-access", false).doc("Whether the bucket is in the path of URLs."),
    Setting::string("iceberg.catalog.s3.access-key-id").doc("The key for S3. By default, it is found as by the S3 sink."),
    Setting::password("iceberg.catalog.s3.secret-access-key").doc("Its secret."),
    Setting::password("iceberg.catalog.s3.session-token").doc("Its session token."),
    Setting::string("iceberg.catalog.s3.sse.type")
        .supports(&["none", "s3", "kms", "dsse-kms"])
        .doc("How S3 encrypts new files."),
    Setting::password("iceberg.catalog.s3.sse.key").doc("The key in KMS."),
    Setting::string("iceberg.catalog.s3.write.storage-class").doc("The storage class of new files."),
    Setting::string("iceberg.catalog.gcs.service.host").doc("The URL of another service than Google's."),
    Setting::password("iceberg.catalog.gcs.oauth2.token").doc("A token instead of the application's default credentials."),
    Setting::boolean("iceberg.catalog.gcs.no-auth", false).doc("Whether Google's bucket is used without credentials."),
    Setting::string("iceberg.catalog.adls.auth.shared-key.account.name").doc("The account in Azure that has the key."),
    Setting::password("iceberg.catalog.adls.auth.shared-key.account.key").doc("The key of that account."),
    Setting::prefix("iceberg.catalog.adls.sas-token.").doc("A shared access signature, by the account's name or host."),
    Setting::prefix("iceberg.catalog.adls.connection-string.").doc("An endpoint or connection string, by the same names."),
    Setting::boolean("iceberg.catalog.s3.remote-signing-enabled", false).unsupported(),
    Setting::string("iceberg.catalog.s3.acl").unsupported(),
    Setting::prefix("iceberg.catalog.s3.write.tags.").unsupported(),
    Setting::prefix("iceberg.catalog.s3.access-points.").unsupported(),
    Setting::string("iceberg.catalog.gcs.encryption-key").unsupported(),
    Setting::prefix("iceberg.catalog.encryption.").unsupported(),
    Setting::string("iceberg.hadoop-conf-dir").internal(),
    HADOOP,
    Setting::string("iceberg.catalog").no_effect("the name of the catalog is not used"),
    Setting::string("iceberg.catalog.io-impl").no_effect("the location of a table selects the object store"),
    Setting::string("iceberg.catalog.token-refresh-enabled").no_effect("tokens of a credential are always renewed"),
    Setting::string("iceberg.control.topic").no_effect(NO_COORDINATOR),
    Setting::prefix("iceberg.control.group-id").no_effect(NO_COORDINATOR),
    Setting::string("iceberg.control.commit.timeout-ms").no_effect(NO_COORDINATOR),
    Setting::string("iceberg.control.commit.threads").no_effect(NO_COORDINATOR),
    Setting::string("iceberg.control.commit.max-consecutive-failures").no_effect(NO_COORDINATOR),
    Setting::prefix("iceberg.coordinator").no_effect(NO_COORDINATOR),
    Setting::prefix("iceberg.kafka.").no_effect(NO_COORDINATOR),
    Setting::string("iceberg.connect.group-id").no_effect(NO_COORDINATOR),
];
