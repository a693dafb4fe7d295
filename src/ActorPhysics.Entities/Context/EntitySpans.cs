using System.Diagnostics;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Context;

/// <summary>
/// The spans of calls, reads, transactions, handlers and consumers, by OpenTelemetry's conventions for RPC, databases
/// and messaging. Each is null while nobody listens.
/// </summary>
internal static class EntitySpans
{
    private const string SystemName = "actorphysics";
    public const string IdTag = "actorphysics.entity.id";

    private static readonly string[] OptIns =
        Environment.GetEnvironmentVariable("OTEL_SEMCONV_STABILITY_OPT_IN")?.Split(',', StringSplitOptions.TrimEntries) ?? [];

    public static Activity? StartCall(string type, string id, string request) =>
        Telemetry.Source.HasListeners() ? StartRpc(ActivityKind.Client, parent: default, type, id, request) : null;

    /// <param name="operation">Such as "get" or "query".</param>
    public static Activity? StartRead(string type, string operation) => Telemetry.Source.HasListeners()
        ? StartOfDatabase($"{operation} {type}", operation)?.SetTag("db.collection.name", type)
        : null;

    /// <summary>Its name is completed at its end.</summary>
    public static Activity? StartTransaction() => StartOfDatabase("transaction", "transaction");

    /// <summary>A timer may fire for years, so each firing has a trace of its own, with a link to the one that set it.</summary>
    public static Activity? StartHandler(string type, string id, Message message, HandlerCause cause)
    {
        if (!Telemetry.Source.HasListeners())
        {
            return null;
        }

        ActivityContext trace = message.Context.ToTrace();
        return cause == HandlerCause.Client
            ? StartRpc(ActivityKind.Server, trace, type, id, message.Name)
            : StartProcess(type, id, message.Name, trace, isLinked: cause == HandlerCause.Timer);
    }

    public static Activity? StartConsumer(string consumer, string type, string id, Message message) => Telemetry.Source.HasListeners()
        ? StartProcess(type, id, message.Name, message.Context.ToTrace(), isLinked: true)?.SetTag("messaging.consumer.group.name", consumer)
        : null;

    /// <summary>A refusal is an answer, and no error.</summary>
    public static void Fail(this Activity? span, Exception fault)
    {
        if (fault is RefusedException)
        {
            span?.SetTag("actorphysics.refused", true);
        }
        else
        {
            span?.SetStatus(ActivityStatusCode.Error, fault.Message).SetTag("error.type", fault.GetType().FullName);
        }
    }

    /// <summary>The present conventions give <c>rpc.method</c> another value, so OpenTelemetry has users opt in to them.</summary>
    internal static List<KeyValuePair<string, object?>> RpcTags(string[] optIns, string type, string id, string request)
    {
        bool wantsBoth = optIns.Contains("rpc/dup", StringComparer.OrdinalIgnoreCase);
        bool wantsPresent = wantsBoth || optIns.Contains("rpc", StringComparer.OrdinalIgnoreCase);
        List<KeyValuePair<string, object?>> tags =
            [new("rpc.system.name", SystemName), new("rpc.method", wantsPresent ? $"{type}/{request}" : request), new(IdTag, id)];
        if (wantsBoth || !wantsPresent)
        {
            tags.Add(new("rpc.system", SystemName));
            tags.Add(new("rpc.service", type));
        }

        return tags;
    }

    private static Activity? StartRpc(ActivityKind kind, ActivityContext parent, string type, string id, string request) =>
        Telemetry.Source.StartActivity($"{type}/{request}", kind, parent, RpcTags(OptIns, type, id, request));

    private static Activity? StartOfDatabase(string name, string operation) => Telemetry.Source
        .StartActivity(name, ActivityKind.Client)?.SetTag("db.system.name", SystemName)
        .SetTag("db.operation.name", operation);

    private static Activity? StartProcess(string type, string id, string message, ActivityContext cause, bool isLinked)
    {
        KeyValuePair<string, object?>[] tags =
        [
            new("messaging.system", SystemName),
            new("messaging.operation.type", "process"),
            new("messaging.operation.name", "process"),
            new("messaging.destination.name", $"{type}/{message}"),
            new(IdTag, id),
        ];
        Activity.Current = null;
        ActivityLink[]? links = cause == default ? null : [new ActivityLink(cause)];
        return Telemetry.Source.StartActivity($"process {type}/{message}", ActivityKind.Consumer, isLinked ? default : cause, tags, links);
    }
}
