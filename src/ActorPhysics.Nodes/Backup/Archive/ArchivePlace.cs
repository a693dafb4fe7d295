using System.Net.NetworkInformation;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Replicas;
using ArchiveWriter = ActorPhysics.Wire.Protos.ArchiveWriter;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Tells a node that has restarted from a copy that may run beside it. A wrong guess lets no two histories mix.</summary>
internal static class ArchivePlace
{
    /// <param name="data">The node's folder or file; null if its data is on a server.</param>
    public static ArchiveWriter Of(NodeOptions options, string? data)
    {
        string name = $"{options.Node.Id} on {Environment.MachineName}{(data is null ? "" : $" in {Path.GetFullPath(data)}")}";
        string place = $"{name} {options.OwnNode.Address} {options.Node.ClientAddress} {MachineAddresses()}";
        return new ArchiveWriter { Name = name, Place = GroupFounding.NumberOf(place) };
    }

    /// <summary>The clone of a virtual machine may keep its name.</summary>
    private static string MachineAddresses()
    {
        try
        {
            IEnumerable<string> addresses = NetworkInterface.GetAllNetworkInterfaces()
                .SelectMany(adapter => adapter.GetIPProperties().UnicastAddresses)
                .Where(unicast => !unicast.Address.IsIPv6LinkLocal)
                .Select(unicast => unicast.Address.ToString());
            return string.Join(' ', addresses.Order(StringComparer.Ordinal));
        }
        catch (Exception fault) when (fault is NetworkInformationException or PlatformNotSupportedException)
        {
            return "";
        }
    }
}
