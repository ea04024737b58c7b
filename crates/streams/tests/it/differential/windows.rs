//! The topologies of `Windows.java`.

use super::harness::{Case, check};

fn cases() -> Vec<Case> {
    Vec::new()
}

#[test]
fn results_equal_those_of_java() {
    check("windows", &cases());
}
