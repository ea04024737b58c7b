//! Finds the cache lines that atomic instructions of several threads change: those of locks, counters and reference counts.
//!
//! Virtual machines rarely have the hardware counters that `perf c2c` needs, so `perf` samples by a timer. An interrupt that
//! arrives during an instruction stops the thread just after it, and the registers of the sample give its address.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::process::Command;
use std::time::Duration;

use iced_x86::{Decoder, DecoderOptions, Mnemonic, OpKind, Register};

use super::shared::{Sample, sums};
use crate::server::Server;

/// Samples per second of all busy cores together.
const SAMPLES_PER_SECOND: f64 = 8_000.0;
/// Name of their file in the node's directory.
const SAMPLES: &str = "perf.data";
const LINE_BYTES: u64 = 64;
const INSTRUCTION_BYTES_MAX: usize = 15;

/// The names that `perf` has for the registers from RAX on, in the order of their numbers.
const REGISTERS: [&str; 16] =
    ["AX", "CX", "DX", "BX", "SP", "BP", "SI", "DI", "R8", "R9", "R10", "R11", "R12", "R13", "R14", "R15"];

/// Samples the first node for `duration`.
pub fn record(server: &Server, duration: Duration, busy_cores: f64) -> io::Result<()> {
    if !cfg!(target_arch = "x86_64") {
        return Err(io::Error::other("this needs an x86-64 processor"));
    }
    let (pid, dir) = server.first_process();
    let data = dir.join(SAMPLES);
    let period_nanos = 1e9 * busy_cores.max(1.0) / SAMPLES_PER_SECOND;
    let mut record = Command::new("perf");
    record
        .args(["record", "--no-buildid", "--no-bpf-event", "--synth=mmap", "--event=cpu-clock", "--output"])
        .arg(&data);
    record.arg(format!("--count={period_nanos:.0}")).arg(format!("--pid={pid}"));
    record.arg(format!("--user-regs={}", REGISTERS.join(",")));
    output_of(record.args(["--", "sleep", &duration.as_secs().to_string()])).map(drop)
}

/// The share of the recorded time that each shared cache line has taken. The node must still run.
pub fn shares(server: &Server) -> io::Result<Vec<(String, f64)>> {
    let (pid, dir) = server.first_process();
    let data = dir.join(SAMPLES);
    let script =
        output_of(Command::new("perf").args(["script", "--fields=tid,ip,sym,uregs", "--input"]).arg(&data))?;
    // The kernel has the highest addresses.
    if !script.contains(" ffffffff") {
        return Err(io::Error::other(
            "perf may not sample the kernel; kernel.perf_event_paranoid must be at most 1",
        ));
    }
    let memory = File::open(format!("/proc/{pid}/mem"))?;
    let amount = 1.0 / script.lines().count() as f64;
    // A node has the lock of this profile only while it is measured.
    let lines = script.lines().filter(|line| !line.contains("lock_profile"));
    Ok(sums(lines.filter_map(|line| parse(line, &memory, amount))))
}

fn output_of(perf: &mut Command) -> io::Result<String> {
    let output = perf.output().map_err(|error| io::Error::other(format!("perf: {error}")))?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(io::Error::other(format!("perf: {}", String::from_utf8_lossy(&output.stderr)))),
    }
}

/// Reads a line such as `4711 55d0c0de function ABI:2 AX:0x1 BX:0x2`. `None` unless it follows an atomic instruction.
fn parse<'a>(line: &'a str, memory: &File, amount: f64) -> Option<Sample<'a>> {
    let (thread, rest) = line.trim_start().split_once(' ')?;
    let (next, rest) = rest.trim_start().split_once(' ')?;
    let (place, registers) = rest.split_once(" ABI:")?;
    let next = u64::from_str_radix(next, 16).ok()?;
    let mut code = [0; INSTRUCTION_BYTES_MAX];
    memory.read_exact_at(&mut code, next.checked_sub(INSTRUCTION_BYTES_MAX as u64)?).ok()?;
    Some(Sample { address: atomic_address(&code, next, registers)? / LINE_BYTES, thread, place, amount })
}

/// The address that the last instruction of `code` changes atomically. `next` is the address after the code.
fn atomic_address(code: &[u8], next: u64, registers: &str) -> Option<u64> {
    // The start of the instruction is unknown. The longest candidate has all prefixes.
    (1..=code.len()).rev().find_map(|len| {
        let bytes = &code[code.len() - len..];
        let instruction = Decoder::with_ip(64, bytes, next - len as u64, DecoderOptions::NONE).decode();
        let is_atomic = instruction.has_lock_prefix() || instruction.mnemonic() == Mnemonic::Xchg;
        let is_found = is_atomic && instruction.len() == len && instruction.op0_kind() == OpKind::Memory;
        is_found.then(|| instruction.virtual_address(0, 0, |register, _, _| value_of(register, registers)))?
    })
}

fn value_of(register: Register, registers: &str) -> Option<u64> {
    if matches!(register, Register::DS | Register::SS) {
        return Some(0);
    }
    let name = REGISTERS.get((register as usize).checked_sub(Register::RAX as usize)?)?;
    let value =
        registers.split_whitespace().find_map(|field| field.strip_prefix(name)?.strip_prefix(":0x"))?;
    u64::from_str_radix(value, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_atomic_instruction_that_has_just_ended_has_an_address() {
        let address = |code: &[u8]| atomic_address(code, 0x9000, "2  BX:0x1000  SI:0x5  R14:0x2000");
        assert_eq!(address(&[0x90, 0xf0, 0x48, 0xff, 0x43, 0x08]), Some(0x1008), "lock incq 8(%rbx)");
        assert_eq!(address(&[0x90, 0x41, 0x87, 0x06]), Some(0x2000), "xchg %eax, (%r14)");
        assert_eq!(address(&[0xf0, 0xff, 0x05, 0x10, 0, 0, 0]), Some(0x9010), "lock incl 16(%rip)");
        assert_eq!(address(&[0x90, 0x48, 0xff, 0x43, 0x08]), None, "without the prefix");
        assert_eq!(address(&[0xf0, 0x48, 0xff, 0x43, 0x08, 0x90]), None, "another instruction has followed");
    }
}
