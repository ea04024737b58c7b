//! The steps for the suites in `interop/platforms`. Each builds most of the workspace again.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "macos",
        meaning: "both programs and both libraries compile and link for macOS",
        group: Group::Slow,
        needs: &[],
        seconds: 800,
        run: Run::Suite { folder: "platforms/macos", arguments: &[], variables: &[] },
    },
    Step {
        name: "arm64",
        meaning: "formats, logs and real clients on an emulated arm64",
        group: Group::Slow,
        needs: &[Need::Python, Need::Arm64],
        seconds: 1800,
        run: Run::Suite { folder: "platforms/arm64", arguments: &[], variables: &[] },
    },
    Step {
        name: "portable",
        meaning: "all tests and the safety of data, with the system calls of macOS",
        group: Group::Slow,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Mkfs],
        seconds: 1500,
        run: Run::Suite { folder: "platforms/portable", arguments: &[], variables: &[] },
    },
];
