//! Broker properties: TLS and principals.

use crate::definition::{Definition, Kind, boolean, class, list, null, string};

pub(super) const ROWS: &[Definition] = &[
    class(
        "principal.builder.class",
        "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    )
    .per_broker()
    .refused(
        "Java plug-ins cannot be loaded",
        "remove the line: without TLS and SASL, every client is User:ANONYMOUS",
    )
    .doc("Java class that derives the principal from a connection's credentials."),
    null("security.providers", Kind::String).doc("Java classes that provide security algorithms."),
    boolean("ssl.allow.dn.changes", false)
        .doc("Whether a new certificate may have a different distinguished name."),
    boolean("ssl.allow.san.changes", false)
        .doc("Whether a new certificate may have different subject alternative names."),
    list("ssl.cipher.suites", "")
        .per_broker()
        .doc("Cipher suites for TLS; empty uses the defaults of the implementation."),
    string("ssl.client.auth", "none")
        .one_of(&["required", "requested", "none"])
        .per_broker()
        .doc("Whether certificates of clients are required, requested or not used (none)."),
    list("ssl.enabled.protocols", "TLSv1.2,TLSv1.3").per_broker().doc("TLS versions that are accepted."),
    string("ssl.endpoint.identification.algorithm", "https")
        .per_broker()
        .doc("Algorithm that checks a server's host name with its certificate; empty disables the check."),
    null("ssl.engine.factory.class", Kind::Class).per_broker().doc("Java class that creates TLS engines."),
    null("ssl.key.password", Kind::Password).per_broker().doc("Password of the private key."),
    string("ssl.keymanager.algorithm", "SunX509").per_broker().doc("Java algorithm of the key manager."),
    null("ssl.keystore.certificate.chain", Kind::Password)
        .per_broker()
        .doc("Certificates of this node as PEM text."),
    null("ssl.keystore.key", Kind::Password).per_broker().doc("Private key of this node as PEM text."),
    null("ssl.keystore.location", Kind::String)
        .per_broker()
        .doc("File with the private key and certificates of this node."),
    null("ssl.keystore.password", Kind::Password).per_broker().doc("Password of the key store."),
    string("ssl.keystore.type", "JKS").per_broker().doc("Format of the key store."),
    string("ssl.principal.mapping.rules", "DEFAULT")
        .doc("Rules that map distinguished names of certificates to principals."),
    string("ssl.protocol", "TLSv1.3").per_broker().doc("TLS version that is preferred."),
    null("ssl.provider", Kind::String).per_broker().doc("Java security provider for TLS."),
    null("ssl.secure.random.implementation", Kind::String)
        .per_broker()
        .doc("Java random number generator for TLS."),
    string("ssl.trustmanager.algorithm", "PKIX").per_broker().doc("Java algorithm of the trust manager."),
    null("ssl.truststore.certificates", Kind::Password).per_broker().doc("Trusted certificates as PEM text."),
    null("ssl.truststore.location", Kind::String).per_broker().doc("File with trusted certificates."),
    null("ssl.truststore.password", Kind::Password).per_broker().doc("Password of the trust store."),
    string("ssl.truststore.type", "JKS").per_broker().doc("Format of the trust store."),
];
