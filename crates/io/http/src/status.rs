//! Status codes of responses.

/// Defines [`Status`] from a table of names, codes and reasons.
macro_rules! statuses {
    ($($name:ident $code:literal $reason:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Status {
            $($name = $code,)*
        }

        impl Status {
            /// Code and reason, as in the status line.
            pub fn line(self) -> &'static str {
                match self {
                    $(Status::$name => concat!($code, " ", $reason),)*
                }
            }

            /// `None` for a code that this server never sends.
            pub fn of_code(code: u16) -> Option<Status> {
                match code {
                    $($code => Some(Status::$name),)*
                    _ => None,
                }
            }
        }
    };
}

statuses! {
    Ok 200 "OK",
    Created 201 "Created",
    Accepted 202 "Accepted",
    NoContent 204 "No Content",
    NotModified 304 "Not Modified",
    BadRequest 400 "Bad Request",
    Unauthorized 401 "Unauthorized",
    Forbidden 403 "Forbidden",
    NotFound 404 "Not Found",
    MethodNotAllowed 405 "Method Not Allowed",
    NotAcceptable 406 "Not Acceptable",
    RequestTimeout 408 "Request Timeout",
    Conflict 409 "Conflict",
    LengthRequired 411 "Length Required",
    ContentTooLarge 413 "Content Too Large",
    UnsupportedMediaType 415 "Unsupported Media Type",
    MisdirectedRequest 421 "Misdirected Request",
    UnprocessableContent 422 "Unprocessable Content",
    TooManyRequests 429 "Too Many Requests",
    HeadTooLarge 431 "Request Header Fields Too Large",
    InternalServerError 500 "Internal Server Error",
    NotImplemented 501 "Not Implemented",
    ServiceUnavailable 503 "Service Unavailable",
}

impl Status {
    pub fn code(self) -> u16 {
        self as u16
    }
}
