//! The options of Java that apply to all connections of this process.

use std::sync::OnceLock;

use klamm_config::environment::text_variables;
use klamm_config::jvm::ConnectionOptions;

static OPTIONS: OnceLock<ConnectionOptions> = OnceLock::new();

/// Those of `KAFKA_OPTS` and similar variables, unless [`set_java_options`] came first.
pub fn java_options() -> &'static ConnectionOptions {
    OPTIONS.get_or_init(|| ConnectionOptions::of(&text_variables(std::env::vars_os())))
}

/// For a program with other variables. It must be called before the first connection.
pub fn set_java_options(options: ConnectionOptions) {
    assert!(OPTIONS.set(options).is_ok(), "the options of Java are in use already");
}
