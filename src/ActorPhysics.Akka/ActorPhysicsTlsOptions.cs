namespace ActorPhysics.Akka;

/// <summary>Mutual TLS for a node under Akka.Hosting. A property that is not set leaves the HOCON setting in force. See docs/operations/security.md.</summary>
public sealed class ActorPhysicsTlsOptions
{
    /// <summary>The path of a PEM or PKCS#12 file with this node's certificate.</summary>
    public string? Certificate { get; set; }

    /// <summary>The path of a PEM file with the private key, unless the certificate's file holds it.</summary>
    public string? Key { get; set; }

    /// <summary>The path of a PEM file with the trusted authorities.</summary>
    public string? Ca { get; set; }

    /// <summary>The DNS name in a node's certificate, with <c>{node}</c> for its id.</summary>
    public string? NodeNamePattern { get; set; }

    /// <summary>The names in the certificates of the only clients that are admitted. For other roles, set <c>actorphysics.access.grants</c> instead.</summary>
    public IList<string> Admins { get; set; } = [];

    /// <summary>Whether Akka.Remote uses these files too. Systems that differ in this cannot connect, so it cannot be changed one node at a time.</summary>
    public bool? CoversRemoting { get; set; }
}
