//! What the processes of a node, a registry and a Connect worker have in common.
//!
//! * [`logging`] – log lines in Kafka's format or JSON; [`audit`] – writes the audit log
//! * [`signals`] – what stops a process; [`heap`] – returns its freed memory; [`open_files`] – their limit
//! * [`java_options`] – options for Java in the environment; [`variables`] – settings in it

pub mod audit;
pub mod heap;
pub mod java_options;
pub mod logging;
pub mod signals;
pub mod variables;

pub use klamm_system::open_files;
