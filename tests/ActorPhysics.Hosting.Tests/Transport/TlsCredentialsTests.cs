using ActorPhysics.Nodes.Transport;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Hosting.Tests.Transport;

public sealed class TlsCredentialsTests
{
    [Fact]
    public void An_expired_certificate_does_not_replace_a_valid_one()
    {
        using var certificates = new CertificateMaker();
        TlsOptions files = certificates.Issue("node", ["node"], commonName: "first");
        var credentials = new TlsCredentials(files with { ReloadInterval = TimeSpan.FromTicks(1) }, NullLogger.Instance);

        certificates.Issue("node", ["node"], commonName: "expired", expired: true);
        Assert.Equal("CN=first", credentials.Current.OwnCertificate.Subject);

        certificates.Issue("node", ["node"], commonName: "renewed");
        Assert.Equal("CN=renewed", credentials.Current.OwnCertificate.Subject);
    }
}
