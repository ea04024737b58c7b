//! Replaces the modules `tls` and `sasl` in builds without these features: their settings are refused.

#[cfg(not(feature = "tls"))]
pub mod tls {
    use std::io;

    use klamm_config::Properties;

    use crate::address::Address;
    use crate::fault::ClientFault;
    use crate::security::fault::SecurityFault;

    #[derive(Clone)]
    pub enum TlsConnector {}

    pub fn connector(_: &Properties) -> Result<TlsConnector, SecurityFault> {
        Err(SecurityFault::tls("security.protocol: TLS needs the feature `tls` of klamm-client"))
    }

    pub async fn on_stream<S>(tls: &TlsConnector, _: S, _: &Address) -> Result<S, ClientFault> {
        match *tls {}
    }

    pub use on_stream as on_socket;

    pub fn refusal(_: &Address, _: &io::Error) -> Option<ClientFault> {
        None
    }
}

pub mod sasl {
    use klamm_config::Properties;

    use crate::security::fault::SecurityFault;

    pub enum Sasl {}

    impl Sasl {
        pub fn from_properties(_: &Properties) -> Result<Sasl, SecurityFault> {
            Err(SecurityFault::sasl("security.protocol: SASL needs the feature `sasl` of klamm-client"))
        }

        pub fn mechanism(&self) -> &'static str {
            match *self {}
        }
    }
}
