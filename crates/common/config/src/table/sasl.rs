//! The properties of SASL, with the defaults and descriptions that they have on a broker.

use crate::definition::{
    Bounds, Definition, Kind, boolean, class, double, int, list, long, null, short, string,
};

const OTHER_CLASSES: &str = "classes that are not a part of Kafka are refused";
const KERBEROS: &str = "needs a build with the feature `gssapi`";

pub const SASL_ROWS: &[Definition] = &[
    long("connections.max.reauth.ms", 0)
        .works("Maximum time after which a client must authenticate again; 0 disables it."),
    null("sasl.client.callback.handler.class", Kind::Class)
        .partly(OTHER_CLASSES, "Java callback handler for SASL connections that this node opens."),
    list("sasl.enabled.mechanisms", "GSSAPI").per_broker().works("SASL mechanisms that clients may use."),
    null("sasl.jaas.config", Kind::Password)
        .per_broker()
        .works("Login modules with their options, in the format of a JAAS file."),
    string("sasl.kerberos.kinit.cmd", "/usr/bin/kinit")
        .per_broker()
        .doc("Path of the Kerberos `kinit` command."),
    long("sasl.kerberos.min.time.before.relogin", 60_000)
        .per_broker()
        .doc("Minimum time between two renewals of a Kerberos ticket."),
    list("sasl.kerberos.principal.to.local.rules", "DEFAULT")
        .per_broker()
        .partly(KERBEROS, "Rules that map Kerberos principals to short names."),
    null("sasl.kerberos.service.name", Kind::String)
        .per_broker()
        .partly(KERBEROS, "Kerberos principal name of the brokers."),
    double("sasl.kerberos.ticket.renew.jitter", 0.05)
        .per_broker()
        .doc("Random fraction that is added to the time until a Kerberos ticket is renewed."),
    double("sasl.kerberos.ticket.renew.window.factor", 0.8)
        .per_broker()
        .doc("Fraction of a Kerberos ticket's lifetime after which it is renewed."),
    null("sasl.login.callback.handler.class", Kind::Class)
        .partly(OTHER_CLASSES, "Java callback handler for logins."),
    null("sasl.login.class", Kind::Class).partly(OTHER_CLASSES, "Java class that performs logins."),
    null("sasl.login.connect.timeout.ms", Kind::Int).works("Maximum time for connecting to a login service."),
    null("sasl.login.read.timeout.ms", Kind::Int).works("Maximum time for reading from a login service."),
    short("sasl.login.refresh.buffer.seconds", 300)
        .per_broker()
        .works("Minimum time between the refresh of a credential and its expiry."),
    short("sasl.login.refresh.min.period.seconds", 60)
        .per_broker()
        .works("Minimum time between two refreshes of a credential."),
    double("sasl.login.refresh.window.factor", 0.8)
        .per_broker()
        .works("Fraction of a credential's lifetime after which it is refreshed."),
    double("sasl.login.refresh.window.jitter", 0.05)
        .per_broker()
        .doc("Random fraction of a credential's lifetime that is added to the time until its refresh."),
    long("sasl.login.retry.backoff.max.ms", 10_000).works("Maximum time between two attempts to log in."),
    long("sasl.login.retry.backoff.ms", 100).works("Time between the first two attempts to log in."),
    string("sasl.mechanism.controller.protocol", "GSSAPI")
        .works("SASL mechanism of connections to controllers."),
    string("sasl.mechanism.inter.broker.protocol", "GSSAPI")
        .per_broker()
        .works("SASL mechanism between brokers."),
    boolean("sasl.oauthbearer.allow.unverified.audience", false)
        .works("Whether tokens are accepted without a check of their audience."),
    boolean("sasl.oauthbearer.allow.unverified.issuer", false)
        .works("Whether tokens are accepted without a check of their issuer."),
    string("sasl.oauthbearer.assertion.algorithm", "RS256")
        .bounds(Bounds::OneOfIgnoringCase(&["ES256", "RS256"]))
        .doc("Algorithm that client assertions are signed with."),
    null("sasl.oauthbearer.assertion.claim.aud", Kind::String).doc("Audience of client assertions."),
    int("sasl.oauthbearer.assertion.claim.exp.seconds", 300)
        .between(0, 86_400)
        .doc("Time for which a client assertion is valid."),
    null("sasl.oauthbearer.assertion.claim.iss", Kind::String).doc("Issuer of client assertions."),
    boolean("sasl.oauthbearer.assertion.claim.jti.include", false)
        .doc("Whether a client assertion has a unique id."),
    int("sasl.oauthbearer.assertion.claim.nbf.seconds", 60)
        .between(0, 3600)
        .doc("Time before its creation from which on a client assertion is valid."),
    null("sasl.oauthbearer.assertion.claim.sub", Kind::String).doc("Subject of client assertions."),
    null("sasl.oauthbearer.assertion.file", Kind::String).doc("File with a complete client assertion."),
    null("sasl.oauthbearer.assertion.private.key.file", Kind::String)
        .doc("File with the private key that client assertions are signed with."),
    null("sasl.oauthbearer.assertion.private.key.passphrase", Kind::Password)
        .doc("Passphrase of the private key for client assertions."),
    null("sasl.oauthbearer.assertion.template.file", Kind::String)
        .doc("File with additional headers and claims of client assertions."),
    null("sasl.oauthbearer.client.credentials.client.id", Kind::String)
        .works("Client id for requesting tokens."),
    null("sasl.oauthbearer.client.credentials.client.secret", Kind::Password)
        .works("Client secret for requesting tokens."),
    int("sasl.oauthbearer.clock.skew.seconds", 30)
        .works("Maximum difference between clocks when the times of a token are checked."),
    list("sasl.oauthbearer.expected.audience", "").works("Audiences of which a token must contain one."),
    null("sasl.oauthbearer.expected.issuer", Kind::String).works("Issuer that a token must have."),
    long("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000)
        .works("Interval at which the keys for checking tokens are fetched."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", 10_000)
        .works("Maximum time before a failed fetch of the keys for checking tokens is retried."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 100)
        .works("Time before a failed fetch of the keys for checking tokens is retried for the first time."),
    null("sasl.oauthbearer.jwks.endpoint.url", Kind::String).works("URL of the keys for checking tokens."),
    class(
        "sasl.oauthbearer.jwt.retriever.class",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    )
    .partly(OTHER_CLASSES, "Java class that requests tokens."),
    class(
        "sasl.oauthbearer.jwt.validator.class",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    )
    .partly(OTHER_CLASSES, "Java class that checks tokens."),
    null("sasl.oauthbearer.scope", Kind::String).works("Scope of the requested tokens."),
    string("sasl.oauthbearer.scope.claim.name", "scope").works("Claim of a token that contains its scope."),
    string("sasl.oauthbearer.sub.claim.name", "sub").works("Claim of a token that contains its subject."),
    null("sasl.oauthbearer.token.endpoint.url", Kind::String).works("URL for requesting tokens."),
    null("sasl.server.callback.handler.class", Kind::Class)
        .partly(OTHER_CLASSES, "Java callback handler for SASL connections that this node accepts."),
    int("sasl.server.max.receive.size", 524_288)
        .works("Maximum size of a message during SASL authentication; 64 KiB unless it is set."),
];
