//! The properties of TLS, with the defaults and descriptions that they have on a broker.

use crate::definition::{Definition, Kind, boolean, list, null, string};

pub const TLS_ROWS: &[Definition] = &[
    boolean("ssl.allow.dn.changes", false)
        .works("Whether a new certificate may have a different distinguished name."),
    boolean("ssl.allow.san.changes", false)
        .works("Whether a new certificate may have different subject alternative names."),
    list("ssl.cipher.suites", "").per_broker().partly(
        "only suites with AES-GCM or ChaCha20, and in TLS 1.2 with ECDHE",
        "Cipher suites for TLS; empty uses the defaults of the implementation.",
    ),
    string("ssl.client.auth", "none")
        .one_of(&["required", "requested", "none"])
        .per_broker()
        .works("Whether certificates of clients are required, requested or not used (none)."),
    list("ssl.enabled.protocols", "TLSv1.2,TLSv1.3").per_broker().works("TLS versions that are accepted."),
    string("ssl.endpoint.identification.algorithm", "https")
        .per_broker()
        .works("Algorithm that checks a server's host name with its certificate; empty disables the check."),
    null("ssl.engine.factory.class", Kind::Class).per_broker().partly(
        "Java classes cannot be loaded: a TLS listener with another class is refused",
        "Java class that creates TLS engines.",
    ),
    null("ssl.key.password", Kind::Password).per_broker().works("Password of the private key."),
    string("ssl.keymanager.algorithm", "SunX509").per_broker().doc("Java algorithm of the key manager."),
    null("ssl.keystore.certificate.chain", Kind::Password)
        .per_broker()
        .works("Certificates of this node as PEM text."),
    null("ssl.keystore.key", Kind::Password).per_broker().works("Private key of this node as PEM text."),
    null("ssl.keystore.location", Kind::String)
        .per_broker()
        .works("File with the private key and certificates of this node."),
    null("ssl.keystore.password", Kind::Password).per_broker().works("Password of the key store."),
    string("ssl.keystore.type", "JKS").per_broker().works("Format of the key store: JKS, PKCS12 or PEM."),
    string("ssl.principal.mapping.rules", "DEFAULT")
        .works("Rules that map distinguished names of certificates to principals."),
    string("ssl.protocol", "TLSv1.3")
        .per_broker()
        .works("Highest TLS version if ssl.enabled.protocols is empty."),
    null("ssl.provider", Kind::String).per_broker().partly(
        "a TLS listener with another provider than Java's own is refused",
        "Java security provider for TLS.",
    ),
    null("ssl.secure.random.implementation", Kind::String)
        .per_broker()
        .doc("Java random number generator for TLS."),
    string("ssl.trustmanager.algorithm", "PKIX").per_broker().partly(
        "a TLS listener with another algorithm than Java's own is refused",
        "Java algorithm of the trust manager.",
    ),
    null("ssl.truststore.certificates", Kind::Password)
        .per_broker()
        .works("Trusted certificates as PEM text."),
    null("ssl.truststore.location", Kind::String).per_broker().works("File with trusted certificates."),
    null("ssl.truststore.password", Kind::Password).per_broker().works("Password of the trust store."),
    string("ssl.truststore.type", "JKS").per_broker().works("Format of the trust store: JKS, PKCS12 or PEM."),
];
