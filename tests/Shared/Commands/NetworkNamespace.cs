using System.ComponentModel;
using System.Diagnostics;

namespace ActorPhysics.Testing;

/// <summary>
/// A private loopback network whose links can be cut: packets vanish, and no connection is closed. Parties count from 1 to 9. Party N listens on
/// <see cref="AddressOf"/>, at any port, and its processes are started through <see cref="LauncherOf"/>. A client is a party that does not listen.
/// </summary>
/// <remarks>A party's processes run with a group id of their own, by which the packet filter marks each connection with the party that dialled it.</remarks>
internal sealed class NetworkNamespace : IDisposable
{
    private const int FirstGroupId = 61_000;
    private const int MaxParties = 9;

    // Keeps the namespace alive until its input ends, which it also does if the tests crash.
    private readonly Process _holder = Start(["unshare", "--net", "sh", "-c", "echo ready; exec cat"]);

    // The upper digits of a connection's mark. Connections of earlier generations are stranded.
    private int _generation = 1;
    private (int A, int B)[] _cut = [];
    private int? _onlyPort;

    public NetworkNamespace()
    {
        try
        {
            _ = _holder.StandardOutput.ReadLine() ?? throw new InvalidOperationException(_holder.StandardError.ReadToEnd());
            Run("ip", "link", "set", "lo", "up");
            Apply();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Why there can be none on this machine; null if there can.</summary>
    public static string? Obstacle { get; } = FindObstacle();

    private string[] Entry => ["nsenter", $"--net=/proc/{_holder.Id}/ns/net"];

    public static string AddressOf(int party) => $"127.0.1.{party}";

    /// <summary>The words to put before a command line. The command keeps the launcher's process id.</summary>
    public string[] LauncherOf(int party) => [.. Entry, "setpriv", $"--regid={FirstGroupId + party}", "--clear-groups"];

    /// <summary>Drops all packets on these links, in both directions, and heals all other links.</summary>
    public void Cut(params (int A, int B)[] links) => CutPort(port: null, links);

    /// <summary>As <see cref="Cut"/>, for the connections to one port; null for all.</summary>
    public void CutPort(int? port, params (int A, int B)[] links)
    {
        (_cut, _onlyPort) = (links, port);
        Apply();
    }

    /// <summary>Cuts all links of one party, and heals all others.</summary>
    public void Isolate(int party) => Cut([.. Enumerable.Range(1, MaxParties).Where(other => other != party).Select(other => (party, other))]);

    public void Heal() => Cut();

    /// <summary>Drops the packets of all present connections for good, as if TCP's backoff never ended. New connections work.</summary>
    public void StrandConnections()
    {
        _generation++;
        Apply();
    }

    public void Dispose()
    {
        _holder.StandardInput.Close();
        _holder.WaitForExit();
        _holder.Dispose();
    }

    private static string? FindObstacle()
    {
        const string Needs = "needs Linux, root, iproute2 and nftables";
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return Needs;
        }

        try
        {
            using var trial = new NetworkNamespace();
            trial.Run("setpriv", $"--regid={FirstGroupId}", "--clear-groups", "true");
            return null;
        }
        catch (Exception cause) when (cause is InvalidOperationException or Win32Exception)
        {
            return $"{Needs}: {cause.Message}";
        }
    }

    private static Process Start(string[] command) =>
        Process.Start(new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true })!;

    private int MarkOf(int party) => (_generation * 10) + party;

    // Packets are dropped on arrival. A drop on their way out would be reported to the sender.
    private void Apply()
    {
        IEnumerable<string> marks = Enumerable.Range(1, MaxParties).Select(party => $"ct state new meta skgid {FirstGroupId + party} ct mark set {MarkOf(party)};");
        string port = _onlyPort is null ? "" : $"meta l4proto tcp ct original proto-dst {_onlyPort}";
        IEnumerable<string> drops = _cut.Concat(_cut.Select(link => (A: link.B, B: link.A))).Select(link => $"ct mark {MarkOf(link.A)} ct original ip daddr {AddressOf(link.B)} {port} drop;");
        Run("nft", $$"""
            add table ip links; flush table ip links
            table ip links {
              chain dial { type filter hook output priority 0; {{string.Join(' ', marks)}} }
              chain arrive { type filter hook input priority 0; ct mark 1-{{MarkOf(0)}} drop; {{string.Join(' ', drops)}} }
            }
            """);
    }

    private void Run(params string[] command)
    {
        using Process process = Start([.. Entry, .. command]);
        string errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"{command[0]} failed: {errors}");
        }
    }
}

/// <summary>A test that needs a <see cref="NetworkNamespace"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NetworkTheoryAttribute : TheoryAttribute
{
    public NetworkTheoryAttribute() => Skip = NetworkNamespace.Obstacle;
}
