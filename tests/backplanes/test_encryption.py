"""Every adapter with a secret, and jobs that lack it."""

from __future__ import annotations

from clients import TIMEOUT
from harness import Service

SECRET = "django-insecure-x$HOME#(a)%AB_C%=$Q1*^@!0123456789"


def test_job_without_the_secret_delivers_nothing_and_says_why(service: Service) -> None:
    client = service.connect(service.run("serve", secret=SECRET))

    careless = service.run("publish", "all", "3", require_peer="off")
    assert careless.wait(TIMEOUT) == 0
    assert "probably because it requires encryption" in careless.log()

    strict = service.run("publish", "all", "3", secret=SECRET.upper(), require_peer="on")
    assert strict.wait(TIMEOUT) != 0
    assert "has a different secret" in strict.log()

    service.publish("all", 1, secret=SECRET, require_peer="on")
    assert client.take() == ["0"]
    client.call("say", "all", "end")
    assert client.take() == ["end"]


def test_job_with_seeds_that_finds_no_worker_fails(service: Service) -> None:
    service.connect(service.run("serve", seeds="127.0.0.1", secret=SECRET))
    job = service.run("publish", "all", "1", seeds="127.0.0.1", secret=SECRET, cluster="misspelt")
    assert job.wait(TIMEOUT) != 0
    assert "found no other member" in job.log()


def test_two_jobs_with_the_same_wrong_secret_both_fail(service: Service) -> None:
    service.connect(service.run("serve", seeds="127.0.0.1", secret=SECRET))
    wrong = {"seeds": "127.0.0.1", "secret": SECRET.upper()}
    for job in [service.run("publish", "all", "1", **wrong) for _ in range(2)]:
        assert job.wait(TIMEOUT) != 0
        # Either the sync or the first message fails, and both errors name the worker.
        assert "127.0.0.1:4711" in job.log()


def test_job_beside_another_application_does_not_warn(service: Service) -> None:
    service.connect(service.run("serve", cluster="other", secret=SECRET))
    job = service.run("publish", "all", "1", require_peer="off")
    assert job.wait(TIMEOUT) == 0
    assert "reached nobody" not in job.log()
