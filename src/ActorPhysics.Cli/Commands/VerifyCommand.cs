using System.Buffers.Text;
using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Verification;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli.Commands;

/// <summary>Checks copies of stored data offline.</summary>
internal static class VerifyCommand
{
    /// <summary>A cluster's folder holds its nodes' folders, and those hold databases.</summary>
    private const int SearchDepth = 3;

    public static Command Create()
    {
        var paths = new Argument<string[]>("data") { Description = "Data folders, SQLite databases, snapshot files or backups of one cluster.", Arity = ArgumentArity.ZeroOrMore };
        Option<string> publicKeys = EnvironmentOption.Create("--public-keys", "Check a Byzantine group's signatures with this public keys file.");
        var certificate = new Option<string?>("--certificate") { Description = "Instead of data: a Byzantine group's commit certificate, in Base64 as --json prints it, or a file with it." };
        Option<bool> json = JsonText.Option();
        var command = new Command("verify", "Check copies of journals, snapshots and backups against their certificates and each other. Example: actorphysics verify data/n1 data/n2 data/n3")
        {
            paths, publicKeys, certificate, json,
        };
        command.SetAction(parsed =>
        {
            GroupKeys? keys = parsed.GetValue(publicKeys) is { Length: > 0 } file ? GroupKeys.Load(file) : null;
            if ((parsed.GetValue(paths) is [_, ..]) == (parsed.GetValue(certificate) is not null))
            {
                throw new ArgumentException("specify either the data to verify or --certificate");
            }

            if (parsed.GetValue(certificate) is { } text)
            {
                return CheckCertificate(keys ?? throw new ArgumentException("--certificate needs --public-keys"), text, parsed.GetValue(json));
            }

            using var data = new StoredData();
            foreach (string path in parsed.GetValue(paths)!.DistinctBy(path => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)), StringComparer.Ordinal))
            {
                if (!Path.Exists(path) || !TryAdd(data, path, SearchDepth))
                {
                    throw new ArgumentException(Path.Exists(path) ? $"'{path}' holds no journal, snapshot or backup, or its start is damaged." : $"'{path}' does not exist.");
                }
            }

            if (keys is not null && !data.Journals.Exists(journal => journal.Stream.Group == keys.Group))
            {
                throw new ArgumentException($"the public keys are those of group {keys.Group.Value}, and the data has no journal of it");
            }

            var report = VerificationReport.Of(data, keys);
            if (parsed.GetValue(json))
            {
                JsonText.Print(new JsonObject { ["groups"] = JsonText.ArrayOf(report.Groups, ToJson), ["contradictions"] = JsonText.ArrayOf(report.Contradictions, ToJson) });
            }
            else
            {
                Print(report);
            }

            return report.Contradictions.Count == 0 ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static int CheckCertificate(GroupKeys keys, string text, bool json)
    {
        // Text pasted from JSON has its plus signs escaped.
        text = (File.Exists(text) ? File.ReadAllText(text) : text).Replace(@"\u002B", "+", StringComparison.Ordinal);
        LogIndex? index = keys.ProveCommit(Base64.IsValid(text) ? Convert.FromBase64String(text) : throw new ArgumentException("--certificate is neither Base64 nor a file of Base64"));
        if (json)
        {
            JsonText.Print(new JsonObject { ["valid"] = index is not null, ["group"] = keys.Group.Value, ["index"] = index?.Value });
        }
        else
        {
            string members = $"members of group {keys.Group.Value} in cluster '{keys.Cluster}'";
            Console.WriteLine(index is null ? $"invalid: it is not a commit certificate signed by {keys.Rules.QuorumSize} {members}" : $"valid: a quorum of the {members} committed index {index}");
        }

        return index is null ? ExitCodes.Failed : ExitCodes.Done;
    }

    private static bool TryAdd(StoredData data, string path, int depth)
    {
        if (!Directory.Exists(path))
        {
            // Pipes and sockets have no length, and opening them could block.
            return data.TryAddSnapshot(path, path) || (new FileInfo(path).Length > 0 && (data.TryAddBackup(path) || TryAddDatabase(data, path))) || TryAddUnreadable(data, path);
        }

        if (NodeStorage.IsOfAkkaHost(path))
        {
#if WITH_AKKA
            Akka.Wal.WalCopy.Add(data, path);
            return true;
#else
            throw new ArgumentException($"'{path}' is a data folder of the Akka.NET host, which this Native AOT build leaves out. Use the .NET tool.");
#endif
        }

        return data.TryAddFolder(path) || (depth > 0 && Directory.EnumerateFileSystemEntries(path)
            .Where(entry => Path.GetFileName(entry) != "lost+found")
            .Order(StringComparer.Ordinal)
            .Aggregate(false, (found, entry) => TryAdd(data, entry, depth - 1) || found));
    }

    /// <summary>Only its name tells such a file from the unrelated ones in a folder.</summary>
    private static bool TryAddUnreadable(StoredData data, string path)
    {
        string? damage = Path.GetExtension(path) switch
        {
            ".backup" => "It is named like a backup, and does not start like one.",
            ".db" when new FileInfo(path).Length == 0 => "The database is empty.",
            _ => null,
        };
        if (damage is not null)
        {
            data.Damage.Add(new Contradiction(null, path, damage));
        }

        return damage is not null;
    }

    private static bool TryAddDatabase(StoredData data, string path)
    {
        // Closed before SQLite opens it: closing any handle of a file drops the process's locks on it.
        using (var file = new BinaryReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite)))
        {
            if (!file.ReadBytes(16).AsSpan().StartsWith("SQLite format"u8) && Path.GetExtension(path) != ".db")
            {
                return false;
            }
        }

#if WITH_AKKA
        return Akka.Persistence.DatabaseCopy.TryAdd(data, path);
#else
        throw new ArgumentException($"'{path}' is a database of the Akka.NET host, which this Native AOT build leaves out. Use the .NET tool.");
#endif
    }

    private static void Print(VerificationReport report)
    {
        foreach (GroupVerdict group in report.Groups)
        {
            Console.WriteLine($"group {group.Group.Value}: {group.Logs} logs, {group.Entries} entries, {group.Snapshots} snapshots; "
                + $"certificates: {group.Consistent} consistent, {group.Contradicted} contradicted, {group.Unverifiable.Values.Sum()} unverifiable"
                + (group.Remark is null ? "" : $"\n  {group.Remark}"));
            foreach ((string reason, long count) in group.Unverifiable)
            {
                Console.WriteLine($"  {count} unverifiable: {reason}");
            }
        }

        foreach ((ulong group, int count) in report.Groups.CountBy(verdict => verdict.Group.Value).Where(each => each.Value > 1))
        {
            Console.WriteLine($"group {group} has {count} incarnations, which are not compared with each other: it was recovered or restored, or the copies are of different clusters");
        }

        foreach (Contradiction found in report.Contradictions)
        {
            Console.WriteLine($"{(found.At is { } at ? $"first contradiction at {at}" : "damage")} in '{found.Source}': {found.Detail}");
        }

        if (report.Contradictions.Count == 0)
        {
            Console.WriteLine("The copies are intact and consistent with each other.");
        }
    }

    private static JsonObject ToJson(GroupVerdict group) => new()
    {
        ["group"] = group.Group.Value,
        ["logs"] = group.Logs,
        ["entries"] = group.Entries,
        ["snapshots"] = group.Snapshots,
        ["consistent"] = group.Consistent,
        ["contradicted"] = group.Contradicted,
        ["unverifiable"] = group.Unverifiable.Values.Sum(),
    };

    private static JsonObject ToJson(Contradiction found) => new()
    {
        ["group"] = found.At?.Group.Value,
        ["configEpoch"] = found.At?.ConfigEpoch.Value,
        ["leaderEpoch"] = found.At?.LeaderEpoch.Value,
        ["index"] = found.At?.Index.Value,
        ["source"] = found.Source,
        ["detail"] = found.Detail,
    };
}
