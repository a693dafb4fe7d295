using System.IO.Hashing;
using System.Text;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Processes;

/// <summary>Chooses what the generated ids of a process's children begin with. A colon and 16 digits follow it.</summary>
internal static class ChildIds
{
    public const int SuffixBytes = 17;

    /// <summary>The parent's whole id, where that leaves room.</summary>
    public static string PrefixOf(HandlerContext parent) => Fits(parent.Id) ? parent.Id : ShortPrefixOf(parent);

    /// <summary>The first part of the parent's id stays, because it may name a tenant.</summary>
    public static string ShortPrefixOf(HandlerContext parent)
    {
        char separator = parent.Tenants.Separator ?? ':';
        string first = parent.Id.Split(separator, 2)[0];
        string prefix = separator == ':' ? first : first + separator;
        return Fits(prefix) ? prefix : Convert.ToHexStringLower(XxHash64.Hash(Encoding.UTF8.GetBytes(first)));
    }

    private static bool Fits(string prefix) => Encoding.UTF8.GetByteCount(prefix) + SuffixBytes <= Names.MaxBytes;
}
