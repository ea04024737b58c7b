//! The topologies of `Joins.java`.

use super::harness::{Case, check};

fn cases() -> Vec<Case> {
    Vec::new()
}

#[test]
fn results_equal_those_of_java() {
    check("joins", &cases());
}
