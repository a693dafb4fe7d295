using System.CommandLine;
using System.Security.Cryptography;
using ActorPhysics.Client;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Cli;

/// <summary>The options with which a command connects through TLS.</summary>
internal sealed class TlsCommandLine
{
    // Not an option: other users can read a process's arguments.
    private const string PasswordVariable = "ACTORPHYSICS_KEY_PASSWORD";

    private readonly Option<string> _ca = EnvironmentOption.Create("--ca", "Use TLS, and trust the authorities in this PEM file.");
    private readonly Option<string> _certificate = EnvironmentOption.Create("--certificate", "The client's certificate: PEM, .pfx or .p12.");
    private readonly Option<string> _key = EnvironmentOption.Create("--key", $"The certificate's private key, as PEM; its password is read from {PasswordVariable}.");
    private readonly Option<string> _pattern = EnvironmentOption.Create("--node-name-pattern", "The nodes' transport.tls.node-name-pattern.", NodeName.DefaultPattern);

    public void AddTo(Command command, bool recursive)
    {
        foreach (Option option in (Option[])[_ca, _certificate, _key, _pattern])
        {
            option.Recursive = recursive;
            command.Options.Add(option);
        }
    }

    /// <summary>Null without <c>--ca</c>.</summary>
    /// <exception cref="ArgumentException">An option is missing, or a file cannot be used.</exception>
    public ClientTlsOptions? OptionsOf(ParseResult parsed)
    {
        (string? ca, string? certificate, string? key) = (Given(_ca), Given(_certificate), Given(_key));
        if (key is not null && certificate is null)
        {
            throw new ArgumentException("--key needs --certificate");
        }

        if (ca is null)
        {
            return certificate is null ? null : throw new ArgumentException("--certificate needs --ca, the authority of the nodes' certificates");
        }

        try
        {
            return ClientTlsOptions.FromFiles(ca, certificate, key, EnvironmentOption.Read(PasswordVariable)) with { NodeNamePattern = parsed.GetRequiredValue(_pattern) };
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new ArgumentException($"the files of --ca, --certificate and --key cannot be used: {cause.Message}", cause);
        }

        string? Given(Option<string> option) => parsed.GetValue(option) is { Length: > 0 } value ? value : null;
    }
}
