//! Safe wrappers of the functions of MIT's `libgssapi_krb5` that SASL needs (RFC 2744). Errors are the library's messages.
//!
//! Each handle has one owner, which releases it. The library allows a handle to move between threads, and a credential to be
//! used by several at once.

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::ptr::{null, null_mut};

const COMPLETE: u32 = 0;
const CONTINUE_NEEDED: u32 = 1;
const INDEFINITE: u32 = u32::MAX;
/// Mutual authentication, detection of replays, order and integrity of messages.
const FLAGS: u32 = 2 | 4 | 8 | 32;
const MAJOR_STATUS: c_int = 1;
const MINOR_STATUS: c_int = 2;

/// 1.2.840.113554.1.2.2, and the two kinds of names.
const KERBEROS: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");
const PRINCIPAL_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
const SERVICE_NAME: Oid = Oid::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");

/// The message that offers or chooses no security layer, and so no buffer.
pub const NO_LAYER: [u8; 4] = [1, 0, 0, 0];

type Handle = *mut c_void;

#[repr(C)]
struct Oid(u32, *const u8);

/// A number of elements and their address: the form of buffers, sets of OIDs and, with 32 bits, stores of credentials.
#[repr(C)]
struct Slice<N, T>(N, *const T);

type Buffer = Slice<usize, u8>;

// The name with its version needs no package of headers.
#[link(name = "libgssapi_krb5.so.2", kind = "dylib", modifiers = "+verbatim")]
#[rustfmt::skip]
unsafe extern "C" {
    fn gss_import_name(minor: &mut u32, text: &Buffer, kind: &Oid, name: &mut Handle) -> u32;
    fn gss_canonicalize_name(minor: &mut u32, name: Handle, mechanism: &Oid, result: &mut Handle) -> u32;
    fn gss_display_name(minor: &mut u32, name: Handle, text: &mut Buffer, kind: *mut *const Oid) -> u32;
    fn gss_release_name(minor: &mut u32, name: &mut Handle) -> u32;
    fn gss_acquire_cred_from(minor: &mut u32, name: Handle, seconds: u32, mechanisms: &Slice<usize, Oid>, usage: c_int,
        store: &Slice<u32, [*const c_char; 2]>, credential: &mut Handle, actual: *mut Handle, lifetime: *mut u32) -> u32;
    fn gss_release_cred(minor: &mut u32, credential: &mut Handle) -> u32;
    fn gss_init_sec_context(minor: &mut u32, credential: Handle, context: &mut Handle, target: Handle, mechanism: &Oid,
        flags: u32, seconds: u32, bindings: *const c_void, input: &Buffer, actual: *mut *const Oid, output: &mut Buffer,
        granted: *mut u32, lifetime: *mut u32) -> u32;
    fn gss_accept_sec_context(minor: &mut u32, context: &mut Handle, credential: Handle, input: &Buffer,
        bindings: *const c_void, source: &mut Handle, actual: *mut *const Oid, output: &mut Buffer, granted: *mut u32,
        lifetime: *mut u32, delegated: *mut Handle) -> u32;
    fn gss_delete_sec_context(minor: &mut u32, context: &mut Handle, output: *mut Buffer) -> u32;
    fn gss_wrap(minor: &mut u32, context: Handle, encrypts: c_int, quality: u32, input: &Buffer, encrypted: *mut c_int,
        output: &mut Buffer) -> u32;
    fn gss_unwrap(minor: &mut u32, context: Handle, input: &Buffer, output: &mut Buffer, encrypted: *mut c_int,
        quality: *mut u32) -> u32;
    fn gss_display_status(minor: &mut u32, status: u32, kind: c_int, mechanism: *const Oid, next: &mut u32,
        text: &mut Buffer) -> u32;
    fn gss_release_buffer(minor: &mut u32, buffer: &mut Buffer) -> u32;
}

impl Oid {
    const fn new(bytes: &'static [u8]) -> Oid {
        Oid(bytes.len() as u32, bytes.as_ptr())
    }
}

/// Valid as long as `bytes`.
fn input(bytes: &[u8]) -> Buffer {
    Slice(bytes.len(), bytes.as_ptr())
}

/// A buffer that the library allocates.
struct Output(Buffer);

impl Output {
    fn new() -> Output {
        Output(Slice(0, null()))
    }

    fn bytes(&self) -> Vec<u8> {
        let Slice(len, start) = self.0;
        // SAFETY: the library has allocated and filled `len` bytes at `start`, which are released only by `drop`.
        if start.is_null() { Vec::new() } else { unsafe { std::slice::from_raw_parts(start, len) }.to_vec() }
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        // SAFETY: the buffer is empty or the library's, and is not used afterwards.
        unsafe { gss_release_buffer(&mut 0, &mut self.0) };
    }
}

/// Calls a function with its minor status. Returns whether it is complete or needs another token.
fn call(function: impl FnOnce(&mut u32) -> u32) -> Result<bool, String> {
    let mut minor = 0;
    let major = match function(&mut minor) {
        COMPLETE => return Ok(true),
        CONTINUE_NEEDED => return Ok(false),
        major => major,
    };
    // The library has minor statuses without a meaning, whose text is that of error 0.
    let detail = Some(status_text(minor, MINOR_STATUS)).filter(|text| minor != 0 && text != "Success");
    Err(detail.unwrap_or_else(|| status_text(major, MAJOR_STATUS)))
}

fn status_text(status: u32, kind: c_int) -> String {
    let mut text = Output::new();
    // SAFETY: the mechanism may be null, and `text` is empty.
    unsafe { gss_display_status(&mut 0, status, kind, null(), &mut 0, &mut text.0) };
    // It may contain names that the other side has sent.
    String::from_utf8_lossy(&text.bytes()).chars().filter(|c| !c.is_control()).take(500).collect()
}

pub struct Name(Handle);

// SAFETY: see the module.
unsafe impl Send for Name {}

impl Name {
    /// `name[/host][@REALM]`
    pub fn principal(text: &str) -> Result<Name, String> {
        Name::import(text, &PRINCIPAL_NAME)
    }

    pub fn service(service: &str, host: &str) -> Result<Name, String> {
        Name::import(&format!("{service}@{host}"), &SERVICE_NAME)
    }

    fn import(text: &str, kind: &Oid) -> Result<Name, String> {
        let mut name = Name(null_mut());
        // SAFETY: the library copies the text and the OID.
        call(|minor| unsafe { gss_import_name(minor, &input(text.as_bytes()), kind, &mut name.0) })?;
        Ok(name)
    }

    /// The principal with its realm.
    pub fn text(&self) -> Result<String, String> {
        let mut full = Name(null_mut());
        let mut text = Output::new();
        // SAFETY: `self` is a valid name or null, which is an error; the library copies the OID.
        call(|minor| unsafe { gss_canonicalize_name(minor, self.0, &KERBEROS, &mut full.0) })?;
        // SAFETY: `full` is a valid name, and the kind may be null.
        call(|minor| unsafe { gss_display_name(minor, full.0, &mut text.0, null_mut()) })?;
        String::from_utf8(text.bytes()).map_err(|_| "the name of the principal is not UTF-8".to_owned())
    }
}

impl Drop for Name {
    fn drop(&mut self) {
        // SAFETY: the name is valid or null, and is not used afterwards.
        unsafe { gss_release_name(&mut 0, &mut self.0) };
    }
}

#[derive(Clone, Copy)]
pub enum Usage {
    Initiate = 1,
    Accept = 2,
}

pub struct Credential(Handle);

// SAFETY: see the module.
unsafe impl Send for Credential {}
// SAFETY: the library locks a credential while it uses it.
unsafe impl Sync for Credential {}

impl Credential {
    /// `store` says where keys and tickets are: `keytab`, `client_keytab`, `ccache`.
    pub fn acquire(
        name: Option<&Name>,
        usage: Usage,
        store: &[(&CStr, CString)],
    ) -> Result<Credential, String> {
        let pairs = Vec::from_iter(store.iter().map(|(key, value)| [key.as_ptr(), value.as_ptr()]));
        let store = Slice(pairs.len() as u32, pairs.as_ptr());
        let mechanism = KERBEROS;
        let name = name.map_or(null_mut(), |name| name.0);
        let mechanisms = Slice(1, &raw const mechanism);
        let mut result = Credential(null_mut());
        let usage = usage as c_int;
        // SAFETY: the texts, `pairs` and `mechanism` outlive the call; the name and the last two results may be null.
        call(|minor| unsafe {
            gss_acquire_cred_from(
                minor,
                name,
                INDEFINITE,
                &mechanisms,
                usage,
                &store,
                &mut result.0,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok(result)
    }
}

impl Drop for Credential {
    fn drop(&mut self) {
        // SAFETY: the credential is valid or null, and is not used afterwards.
        unsafe { gss_release_cred(&mut 0, &mut self.0) };
    }
}

/// One side of an authentication.
pub struct Context(Handle);

// SAFETY: see the module.
unsafe impl Send for Context {}

impl Context {
    pub fn new() -> Context {
        Context(null_mut())
    }

    /// A step of the client. Returns its token, and whether the context is established.
    pub fn initiate(
        &mut self,
        own: &Credential,
        target: &Name,
        token: &[u8],
    ) -> Result<(Vec<u8>, bool), String> {
        let mut output = Output::new();
        // SAFETY: the handles are valid, the context is null in the first step; bindings and unused results may be null.
        let is_established = call(|minor| unsafe {
            let context = &mut self.0;
            let token = &input(token);
            let output = &mut output.0;
            gss_init_sec_context(
                minor,
                own.0,
                context,
                target.0,
                &KERBEROS,
                FLAGS,
                0,
                null(),
                token,
                null_mut(),
                output,
                null_mut(),
                null_mut(),
            )
        })?;
        Ok((output.bytes(), is_established))
    }

    /// A step of the server. Returns its token, and the client once the context is established.
    pub fn accept(&mut self, own: &Credential, token: &[u8]) -> Result<(Vec<u8>, Option<Name>), String> {
        let mut client = Name(null_mut());
        let mut output = Output::new();
        // SAFETY: as in `initiate`.
        let is_established = call(|minor| unsafe {
            let context = &mut self.0;
            let token = &input(token);
            let output = &mut output.0;
            gss_accept_sec_context(
                minor,
                context,
                own.0,
                token,
                null(),
                &mut client.0,
                null_mut(),
                output,
                null_mut(),
                null_mut(),
                null_mut(),
            )
        })?;
        Ok((output.bytes(), is_established.then_some(client)))
    }

    /// Adds a checksum to a message, without encrypting it.
    pub fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, String> {
        let mut output = Output::new();
        // SAFETY: the context is valid or null, which is an error; the unused result may be null.
        call(|minor| unsafe { gss_wrap(minor, self.0, 0, 0, &input(message), null_mut(), &mut output.0) })?;
        Ok(output.bytes())
    }

    /// The message of a token whose checksum is right.
    pub fn unwrapped(&mut self, token: &[u8]) -> Result<Vec<u8>, String> {
        let mut output = Output::new();
        // SAFETY: as in `wrap`.
        call(|minor| unsafe {
            gss_unwrap(minor, self.0, &input(token), &mut output.0, null_mut(), null_mut())
        })?;
        Ok(output.bytes())
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        // SAFETY: the context is valid or null, and is not used afterwards; the token may be null.
        unsafe { gss_delete_sec_context(&mut 0, &mut self.0, null_mut()) };
    }
}
