//! The topologies of `Tables.java`.

use super::harness::{Case, check};

fn cases() -> Vec<Case> {
    Vec::new()
}

#[test]
fn results_equal_those_of_java() {
    check("tables", &cases());
}
