//! The packets of a server: how they are cut, their results, and the requests for a password.

use bytes::Bytes;
use klamm_connect_mysql::Error;
use klamm_connect_mysql::fuzzing::{self, Credentials, Login};

use crate::input::{Cuts, Input, seed};
use crate::parts::{Accepted, Part};

pub const STREAM: Part = Part::new("MySQL's packets", stream, stream_seeds).with_memory_mib(4);
pub const RESULTS: Part = Part::new("MySQL's results", results, result_seeds);
pub const LOGIN: Part = Part::new("MySQL's login", login, login_seeds).with_memory_mib(4);

const PASSWORD: &str = "the password itself";
/// Maximum length of a request in a login. A longer key of RSA takes seconds without optimisation.
const REQUEST_BYTES_MAX: usize = 400;
/// A request with this first byte is a public key in DER. Mutations of its Base64 would hardly ever reach its parser.
const KEY: u8 = b'k';

const DONE: &[u8] = b"\0\x01\0\x02\0\0\0";
const END: &[u8] = b"\xfe\0\0\x02\0";
const COLUMN: &[u8] = b"\x03def\x04shop\x01t\x01t\x01a\x01a\x0c\x3f\0\x15\0\0\0\x08\0\0\0\0\0";
const ROW: &[u8] = b"\x0242\xfb\xfc\x01\0a";

/// The packets, and the error that ends them.
fn read(bytes: &[u8], cuts: Cuts) -> (Vec<Bytes>, Option<Error>) {
    let mut buffer = fuzzing::Input::new();
    let mut packets = Vec::new();
    for read in cuts.split(bytes) {
        buffer.room().extend_from_slice(read);
        loop {
            match buffer.take() {
                Ok(Some(packet)) => packets.push(packet),
                Ok(None) => break,
                Err(error) => return (packets, Some(error)),
            }
        }
    }
    (packets, None)
}

/// The packets are the same however the bytes are cut, and after they are framed again.
fn stream(mut input: Input<'_>) -> Accepted {
    let cuts = input.cuts();
    let bytes = input.rest();
    let whole = read(bytes, Cuts::NONE);
    assert_eq!(read(bytes, cuts), whole);
    let (packets, _) = whole;
    let framed = Vec::from_iter(packets.iter().flat_map(|packet| fuzzing::framed(packet)));
    assert_eq!(read(&framed, cuts), (packets.clone(), None));
    (!packets.is_empty()).then_some(())
}

fn stream_seeds() -> Vec<Vec<u8>> {
    let framed =
        |packets: &[&[u8]]| Vec::from_iter(packets.iter().flat_map(|packet| fuzzing::framed(packet)));
    vec![
        seed(&[1, 4, 2, 9], &[], &framed(&[b"\x01", COLUMN, END, ROW, END])),
        seed(&[3, 0, 0, 0], &[], &framed(&[DONE, b"\xff\x26\x04#23000Duplicate entry"])),
        seed(&[5, 5, 0, 0], &[], &framed(&[b"", b"\xff\x10\x04Too many connections"])),
    ]
}

/// A packet is read as a column, as a row and as the end of a result. A row with one byte more or less is refused.
fn results(mut input: Input<'_>) -> Accepted {
    let columns = usize::from(input.byte()) + 1;
    let packet = input.rest();
    let is_column = fuzzing::column(packet).is_some();
    let is_completion = fuzzing::is_completion(packet);
    let row = |packet: &[u8]| fuzzing::row(Bytes::copy_from_slice(packet), columns);
    let whole = row(packet);
    let Ok(cells) = whole.cells() else { return (is_column || is_completion).then_some(()) };
    assert_eq!(cells.len(), columns);
    assert_eq!(whole.to_texts().is_ok(), cells.iter().flatten().all(|cell| str::from_utf8(cell).is_ok()));
    assert!(row(&packet[..packet.len() - 1]).cells().is_err());
    assert!(row(&[packet, b"\0"].concat()).cells().is_err());
    Some(())
}

fn result_seeds() -> Vec<Vec<u8>> {
    [DONE, END, COLUMN, ROW].map(|packet| seed(&[2], &[], packet)).into()
}

/// The first piece is the greeting, and each other one a request. Without TLS, no response has the password.
fn login(mut input: Input<'_>) -> Accepted {
    let is_encrypted = input.flag();
    let retrieves_public_key = input.flag();
    let (_, nonce, plugin) = fuzzing::greeting(input.piece())?;
    let credentials =
        Credentials { password: PASSWORD, is_encrypted, public_key: None, retrieves_public_key, nonce };
    let mut login = Login::new(credentials, &plugin).ok()?;
    let mut response = login.first_response().ok()?;
    loop {
        let has_password = String::from_utf8_lossy(&response.unwrap_or_default()).contains(PASSWORD);
        assert!(is_encrypted || !has_password, "the password is sent without TLS");
        if input.is_empty() {
            return Some(());
        }
        let request = Some(input.piece()).filter(|request| request.len() <= REQUEST_BYTES_MAX)?;
        response = match request {
            [KEY, der @ ..] => login.respond(&public_key_packet(der)),
            _ => login.respond(request),
        }
        .ok()?;
    }
}

fn public_key_packet(der: &[u8]) -> Vec<u8> {
    let text = klamm_base::base64::encode(der);
    format!("\x01-----BEGIN PUBLIC KEY-----\n{text}\n-----END PUBLIC KEY-----\n").into_bytes()
}

/// A request with a public key whose modulus has 1,024 bits. It is no product of two primes, which a client cannot tell.
fn public_key() -> Vec<u8> {
    let algorithm = b"\x30\x0d\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00";
    let numbers = [&b"\x30\x81\x89\x02\x81\x81\x00"[..], &[0xc5; 128], b"\x02\x03\x01\x00\x01"].concat();
    [&[KEY][..], b"\x30\x81\x9f", algorithm, b"\x03\x81\x8d\x00", &numbers].concat()
}

fn login_seeds() -> Vec<Vec<u8>> {
    let greeting: &[u8] =
        b"\x0a8.4.2\0\x01\0\0\0abcdefgh\0\xff\xff\x2d\x02\0\xff\xdf\x15\0\0\0\0\0\0\0\0\0\0\
        ijklmnopqrst\0caching_sha2_password\0";
    let switch = |plugin: &str, nonce: &str| [b"\xfe", plugin.as_bytes(), b"\0", nonce.as_bytes()].concat();
    let nonce = "abcdefghijklmnopqrst\0";
    vec![
        seed(&[0, 0], &[greeting, b"\x01\x03"], b""),
        seed(&[1, 0], &[greeting, b"\x01\x04"], b""),
        seed(&[0, 1], &[greeting, b"\x01\x04", &public_key()], b""),
        seed(&[0, 1], &[greeting, &switch("sha256_password", nonce), &public_key()], b""),
        seed(&[0, 0], &[greeting, &switch("mysql_native_password", nonce)], b""),
        seed(&[1, 0], &[greeting, &switch("mysql_clear_password", "")], b""),
        seed(&[0, 0], &[greeting, &switch("client_ed25519", &"n".repeat(32))], b""),
    ]
}
