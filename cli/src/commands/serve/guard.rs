//! Decides who may read the dashboard: checks each request's host name and token.

use std::hint::black_box;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderName, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::options::{Server, host_name};
use crate::commands::common::input::decode;
use crate::failure::{Failure, Outcome};

/// Attempts are not rate-limited, so a token must be too long to guess.
const TOKEN_LENGTH_MIN: usize = 16;

pub struct Guard {
    is_loopback: bool,
    hosts: Vec<String>,
    token: Option<String>,
}

impl Guard {
    pub fn new(server: &Server) -> Outcome<Guard> {
        Ok(Guard {
            is_loopback: server.listen.ip().is_loopback(),
            hosts: server.allow_host.clone(),
            token: server.token_file.as_deref().map(read_token).transpose()?,
        })
    }

    /// Prevents DNS rebinding, in which a foreign site points its own name at this server and reads
    /// the responses in the user's browser.
    fn allows_host(&self, name: &str) -> bool {
        (!self.is_loopback && self.hosts.is_empty())
            || name == "localhost"
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || !self.is_loopback)
            || self.hosts.iter().any(|host| host == name)
    }

    fn accepts(&self, authorization: &str) -> bool {
        let Some(token) = &self.token else { return true };
        let given = presented_token(authorization).unwrap_or_default();
        // The time must not reveal how many bytes match.
        let difference =
            token.bytes().zip(given.bytes()).fold(0, |sum, (a, b)| black_box(sum | (a ^ b)));
        difference == 0 && given.len() == token.len()
    }
}

fn read_token(path: &Path) -> Outcome<String> {
    let failed = |why: String| Failure::Usage(format!("--token-file {}: {why}", path.display()));
    let bytes = std::fs::read(path).map_err(|error| failed(error.to_string()))?;
    let text = decode(&bytes).map_err(failed)?;
    let token = text.trim();
    if token.len() < TOKEN_LENGTH_MIN || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(failed(format!(
            "the token must be at least {TOKEN_LENGTH_MIN} ASCII characters without spaces; \
             create it with `cluster-gossip keygen`"
        )));
    }
    Ok(token.to_owned())
}

/// A bearer token, or the password of basic authentication, which browsers prompt for.
fn presented_token(authorization: &str) -> Option<String> {
    let (scheme, value) = authorization.split_once(' ')?;
    match scheme.to_ascii_lowercase().as_str() {
        "bearer" => Some(value.trim().to_owned()),
        "basic" => {
            let credentials = String::from_utf8(STANDARD.decode(value.trim()).ok()?).ok()?;
            Some(credentials.split_once(':')?.1.to_owned())
        }
        _ => None,
    }
}

fn header_text(request: &Request, name: HeaderName) -> &str {
    request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Middleware for all routes. `/healthz` needs no token, because probes have none.
pub async fn admit(State(guard): State<Arc<Guard>>, request: Request, next: Next) -> Response {
    let name = host_name(header_text(&request, header::HOST)).unwrap_or_default();
    if !guard.allows_host(&name) {
        let text = format!(
            "the host name {name:?} is not allowed; if it is yours, pass it to --allow-host, and \
             keep --listen as it is\n"
        );
        return (StatusCode::FORBIDDEN, text).into_response();
    }
    if request.uri().path() != "/healthz"
        && !guard.accepts(header_text(&request, header::AUTHORIZATION))
    {
        let challenge = [(header::WWW_AUTHENTICATE, "Basic realm=\"Cluster Gossip\"")];
        let text = "send the token as a bearer token, or as the password with any user name\n";
        return (StatusCode::UNAUTHORIZED, challenge, text).into_response();
    }
    next.run(request).await
}
