//! The program `klamm-connect`, with the built-in plug-ins.

use std::process::ExitCode;

fn main() -> ExitCode {
    klamm_connect::main(klamm_connect::built_in())
}
