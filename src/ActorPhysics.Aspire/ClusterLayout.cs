using System.Security.Cryptography;

namespace ActorPhysics.Aspire;

/// <summary>The ports and folders of a local cluster. Nodes store each other's addresses, so the ports are the same in every run.</summary>
internal sealed record ClusterLayout(int NodeCount, int FirstPort, string Folder)
{
    public const string Host = "127.0.0.1";
    public const int MaxNodes = 9;
    public const int PortCount = 30;

    public IEnumerable<int> NodeIds => Enumerable.Range(1, NodeCount);

    public static string AddressOf(int port) => FormattableString.Invariant($"{Host}:{port}");

    public int ClientPortOf(int node) => FirstPort + node - 1;

    public int DashboardPortOf(int node) => ClientPortOf(node) + 10;

    public int RemotePortOf(int node) => ClientPortOf(node) + 20;

    public string DashboardToken { get; } = RandomNumberGenerator.GetHexString(32, lowercase: true);

    public string FolderOf(int node) => Path.Combine(Folder, FormattableString.Invariant($"node{node}"));

    public bool Overlaps(ClusterLayout other) => Math.Abs(FirstPort - other.FirstPort) < PortCount || Folder == other.Folder;
}
