using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Causal;

/// <summary>What the key commands do in a causal space, and the options that only apply there.</summary>
internal sealed class CausalKeys(ClusterAccess access, Option<bool> json, Option<bool>? verbose = null)
{
    public Option<string[]> Fields { get; } = new("--field") { Description = "In a causal space: a field of the map at the key. Repeat it for nested maps." };

    public Option<int?> Replicas { get; } = new("--replicas") { Description = "In a causal space: how many replicas must have the update on disk. Default: 1." };

    public Option<string?> Type { get; } = new("--type") { Description = "In a causal space: the expected type of the value." };

    /// <summary>Asks a node, not the config group, which may be out of reach.</summary>
    public static async Task<bool> IsCausalAsync(ActorPhysicsClient client, string space, CancellationToken cancellation) =>
        space.Length > 0 && await new CausalSurvey(client, space) { Timeout = client.Options.RequestTimeout }
            .FindAsync(answer => answer.Reply is not null, cancellation).ConfigureAwait(false) is { Report: not null };

    public static JsonObject JsonOf(string key, CrdtValue value)
    {
        JsonObject shape = value.Type == CrdtTypes.Register ? KvJson.Of(key, value.Bytes, default) : new() { ["key"] = key, ["value"] = JsonNode.Parse(value.ToJson()) };
        shape.Remove("version");
        shape["type"] = value.Exists ? value.Type : null;
        return shape;
    }

    /// <summary>Reads the pages that follow the first one, in nested values too.</summary>
    public static async Task<CrdtValue> CompleteAsync(CausalSpaceClient space, CrdtQuery query, CrdtValue first, CancellationToken cancellation)
    {
        List<string> elements = [];
        List<KeyValuePair<string, CrdtValue>> fields = [];
        for (CrdtValue page = first; ;)
        {
            elements.AddRange(page.Elements);
            foreach ((string name, CrdtValue field) in page.Fields)
            {
                fields.Add(new(name, await CompleteAsync(space, query with { Fields = [.. query.Fields, name] }, field, cancellation).ConfigureAwait(false)));
            }

            if (!page.HasMore)
            {
                return first.WithFields(fields) with { Elements = elements, HasMore = false };
            }

            CrdtQuery next = query with { Type = first.Type, After = elements.LastOrDefault() ?? fields.LastOrDefault().Key };
            page = (await space.ReadAsync(next, cancellation: cancellation).ConfigureAwait(false)).Result;
        }
    }

    /// <summary>Null unless the command names a causal space.</summary>
    /// <exception cref="RequestRefusedException">The command asks for a level that a causal space does not have.</exception>
    public async Task<CausalSpaceClient?> FindAsync(ActorPhysicsClient client, ParseResult parsed, Option<string> level, CancellationToken cancellation)
    {
        if (parsed.GetValue(access.Space) is not { } space || !await IsCausalAsync(client, space, cancellation).ConfigureAwait(false))
        {
            return Array.Find<Option>([Fields, Replicas, Type], option => parsed.GetResult(option) is { Implicit: false }) is { } given
                ? throw new ArgumentException($"{given.Name} needs --space with the name of a causal space")
                : null;
        }

        return parsed.GetResult(level) is { Implicit: false } && parsed.GetValue(level) is not ("causal" or "follower")
            ? throw new RequestRefusedException(ResponseOutcome.Refused, $"--level {parsed.GetValue(level)}: {CausalSpaceRecord.LacksOrder(space)}. Use --level causal.")
            : new CausalSpaceClient(client, space);
    }

    public async Task<int> GetAsync(CausalSpaceClient space, ParseResult parsed, string key, bool isRaw, CancellationToken cancellation)
    {
        var query = new CrdtQuery(key) { Fields = parsed.GetValue(Fields) ?? [], Type = parsed.GetValue(Type) is { } type ? CrdtText.TypeNamed(type) : null };
        (Reply<CallReply> reply, NodeId node) = await space.CallAsync(query.Encode(), replicas: 0, timeout: null, cancellation).ConfigureAwait(false);
        CrdtValue value = await CompleteAsync(space, query, CrdtValue.Decode(reply.Result.Result.Span), cancellation).ConfigureAwait(false);
        if (value.OtherTypes.Count > 0)
        {
            Console.Error.WriteLine($"warning: the key was concurrently created as {string.Join(" and ", value.OtherTypes)} too; read that with --type");
        }

        return Report(parsed, reply, node, JsonOf(key, value), value.Exists ? "Found" : null, () =>
        {
            using Stream output = StandardOutput.Open();
            output.Write(value.Type == CrdtTypes.Register ? value.Bytes.Span : Encoding.UTF8.GetBytes(value.ToString()));
            output.Write(isRaw ? [] : Encoding.UTF8.GetBytes(Environment.NewLine));
        });
    }

    /// <param name="update">Null for a command that needs a total order.</param>
    public async Task<int> UpdateAsync(CausalSpaceClient space, ParseResult parsed, CrdtUpdate? update, CancellationToken cancellation)
    {
        int replicas = (parsed.GetValue(Replicas) ?? 1) is > 0 and var count ? count : throw new ArgumentException("--replicas must be at least 1");
        update = update?.In(parsed.GetValue(Fields) ?? []) ?? throw new RequestRefusedException(ResponseOutcome.Refused, CausalSpaceRecord.LacksOrder(space.Name));
        (Reply<CallReply> reply, NodeId node) = await space.CallAsync(update.Encode(), replicas, timeout: null, cancellation).ConfigureAwait(false);
        string? outcome = update.Operation != CrdtOperation.Delete ? "Stored" : reply.Result.Result.Span is [1] ? "Deleted" : null;
        return Report(parsed, reply, node, new JsonObject { ["key"] = update.Key, ["replicas"] = replicas }, outcome, () => Console.WriteLine(
            $"{outcome!.ToLowerInvariant()} at {node} as {DagDrawing.NameOf(reply.Result.Heads[0])}, durable on {replicas} {(replicas == 1 ? "replica" : "replicas")}"));
    }

    public void Describe(ParseResult parsed, Reply<CallReply> reply, NodeId node)
    {
        if (verbose is not null && parsed.GetValue(verbose))
        {
            Console.Error.WriteLine($"level {reply.Level}, at {node}, frontier [{string.Join(", ", reply.Result.Heads.Select(DagDrawing.NameOf))}]");
        }
    }

    /// <param name="outcome">Null if the key does not exist.</param>
    private int Report(ParseResult parsed, Reply<CallReply> reply, NodeId node, JsonObject shape, string? outcome, Action print)
    {
        Describe(parsed, reply, node);
        if (parsed.GetValue(json))
        {
            (shape["outcome"], shape["level"], shape["node"], shape["token"]) = (outcome ?? "NotFound", reply.Level.ToString(), node.Value, reply.Token?.ToString());
            shape["frontier"] = JsonText.ArrayOf(reply.Result.Heads, head => DagDrawing.NameOf(head));
            JsonText.Print(shape);
        }
        else if (outcome is null)
        {
            Console.Error.WriteLine("the key is not there");
        }
        else
        {
            print();
        }

        return outcome is null ? ExitCodes.Failed : ExitCodes.Done;
    }
}
