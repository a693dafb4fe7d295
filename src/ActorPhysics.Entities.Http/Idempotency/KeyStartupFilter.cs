using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// Honours <c>Idempotency-Key</c> also in an application that adds none of our middleware, or adds it late.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class KeyStartupFilter : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app => next(app.Use(RequestScope.InvokeAsync));
}
