//! The topologies of `Stateless.java`.

use super::harness::{Case, check, topic};

fn cases() -> Vec<Case> {
    vec![Case::new("repartition", |app| {
        app.stream(&topic("in")).key_by(Clone::clone).repartition("by-value").to(&topic("out"));
    })]
}

#[test]
fn results_equal_those_of_java() {
    check("stateless", &cases());
}
